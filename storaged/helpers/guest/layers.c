/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads image headers. A raw image is never probed, because its guest could have written any header into it. */
#include "helpers/guest/layers.h"

#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/lookup.h"
#include "helpers/guest/place.h"
#include "wire/domain-xml.h"
#include "wire/guest.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

#define DEPTH_MAX 256 /* ends a backing chain that loops */
#define OPEN_FLAGS (O_CLOEXEC | O_NOCTTY | O_NONBLOCK)
#define ANONYMOUS_UID 65534
#define SUBDIRECTORIES_MAX 3
#define FLUSH_NS UINT64_C(2000000000)
#define NS_PER_S UINT64_C(1000000000)
#define TREE_USEC (2 * USEC_PER_SEC) /* limits the search of a share, which may hold millions of files */

static ssize_t read_at(void *userdata, void *buf, size_t n, uint64_t offset)
{
        ssize_t got = pread(*(const int *) userdata, buf, n, (off_t) offset);

        return got < 0 ? -errno : got;
}

static int add_name(void *userdata, const char *name)
{
        strlist_append(userdata, name);
        return 0;
}

static int open_as_owner_of(const struct stat *st, const char *path, int flags)
{
        const struct passwd *user = getpwuid(st->st_uid);
        int fd;

        if (user)
                (void) initgroups(user->pw_name, user->pw_gid);
        (void) setfsgid(st->st_gid);
        (void) setfsuid(st->st_uid);
        fd = open(path, flags | OPEN_FLAGS);
        fd = fd < 0 ? -errno : fd;
        (void) setfsuid(geteuid());
        (void) setfsgid(getegid());
        (void) setgroups(0, NULL);
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* changing the user has cleared this setting */
        return fd;
}

/* Opens an image, as its owner if root is refused. With root_squash, NFS may let only QEMU's user read its disks. */
static int open_image(const char *path, const struct stat *st)
{
        int fd = open(path, O_RDONLY | OPEN_FLAGS);

        if (fd < 0 && errno == EACCES)
                return open_as_owner_of(st, path, O_RDONLY);
        return fd < 0 ? -errno : fd;
}

bool layers_has_qcow2_magic(const char *path)
{
        struct stat st;
        AUTO(closep) int fd = stat(path, &st) < 0 ? -errno : open_image(path, &st);
        char magic[4] = "";

        return fd >= 0 && read(fd, magic, sizeof(magic)) > 0 && memcmp(magic, "QFI\xfb", sizeof(magic)) == 0;
}

bool layers_is_denied(const char *path, uid_t uid, gid_t gid, bool writes)
{
        AUTO(closep)
        int fd = open_as_owner_of(&(struct stat) { .st_uid = uid, .st_gid = gid }, path, writes ? O_RDWR : O_RDONLY);

        return fd == -EACCES;
}

int layers_check_access(const char *path, const char *model, bool writes, struct storaged_error *err)
{
        struct stat st;

        /*
         * Skip the access check if root owns `model`, the file whose owner must be able to open the image. The
         * anonymous user counts as root, because NFS maps root to that user.
         */
        if (stat(model, &st) < 0 || st.st_uid == 0 || st.st_uid == ANONYMOUS_UID)
                return 0;
        if (!layers_is_denied(path, st.st_uid, st.st_gid, writes))
                return 0;
        return error_set(err, -EPERM,
                         MSG(GUEST_CANNOT_START,
                             "the guest could not start on %s: the storage can't keep its owner, and user %u, who owns "
                             "%s, may not open it. Export it with no_root_squash, or with anonuid=%u"),
                         path, st.st_uid, model, st.st_uid);
}

/*
 * Reads the header of an image file. Without a `format` it probes the content, as QEMU does. Devices are not opened,
 * because an open device can't be deactivated.
 */
static int read_header(const char *path, const char *format, ImageInfo *ret, StrList *data_files)
{
        AUTO(closep) int fd = -EBADF;
        struct stat st;
        int r;

        if (str_eq(format, "raw") || path[0] != '/')
                return -EINVAL;
        if (stat(path, &st) < 0 || !S_ISREG(st.st_mode))
                return -EINVAL;
        fd = open_image(path, &st);
        if (fd < 0)
                return fd;
        if (image_qcow2_read(read_at, &fd, ret) >= 0)
                return ret->data_file[0] ? add_name(data_files, ret->data_file) : 0;
        r = image_vmdk_read(read_at, &fd, ret);
        /* Fall back to probing, because a hand-written VMDK descriptor may lack the usual first line. */
        if (r == -EBADMSG)
                r = TRY(image_probe(read_at, &fd, ret));
        return r >= 0 && ret->has_extents ? image_vmdk_extents(read_at, &fd, add_name, data_files) : r;
}

/* Resolves a name in the header of `image`. The name is relative to the image's directory, unless it has a protocol. */
static char *resolve(const char *image, const char *name)
{
        AUTO(freep) char *joined = NULL;
        char *real;

        if (name[0] == '/' || name[strcspn(name, ":/")] == ':')
                return xstrdup(name);
        joined = xasprintf("%.*s/%s", (int) (strrchr(image, '/') - image), image, name);
        real = realpath(joined, NULL);
        return real ?: TAKE(joined);
}

static int add_layer(json_object *places, const char *role, const char *name, json_object *layers)
{
        json_object *layer;

        if (name && !json_is_utf8(name, strlen(name)))
                return 0; /* a name that is not UTF-8 can't be a volume's name */
        layer = json_push_object(layers);
        if (!name)
                return -ENOMEM;
        JSON_SET(layer, J_STRING("role", role), J_BOOL01("readonly", str_eq(role, "backing")));
        return place_describe(places, name, layer);
}

/* If the volume itself is a symbolic link, adds its target as a layer. Links to the volume are resolved already. */
static int follow_link(json_object *places, const char *volid, json_object *layers)
{
        struct stat st;
        AUTO(freep) char *path = NULL, *real = NULL;
        int r = place_name(places, volid, &path);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (lstat(path, &st) < 0 || !S_ISLNK(st.st_mode) || !(real = realpath(path, NULL)))
                return 0;
        return add_layer(places, "file", real, layers);
}

static int add_chain(json_object *places, json_object *disk, json_object *layers)
{
        const char *volid = json_get_string(disk, "volume"), *given = json_get_string(disk, "path");
        AUTO(freep) char *path = xstrdup(given);
        ImageInfo info = { 0 };
        int r = path || !volid ? 0 : place_name(places, volid, &path);

        if (r < 0 || !path)
                return r == -ENOMEM ? r : 0;
        if (volid && json_get_bool(disk, "link", false))
                TRY(follow_link(places, volid, layers));
        if (!json_get_bool(disk, "header", true))
                return 0;
        for (unsigned i = 0; i < DEPTH_MAX; i++) {
                AUTO(strlist_deinit) StrList data_files = STRLIST_INIT;
                AUTO(freep) char *image = TAKE(path);

                if (read_header(image, info.backing_format, &info, &data_files) < 0)
                        break;
                for (size_t k = 0; r >= 0 && k < data_files.n; k++) {
                        AUTO(freep) char *data = resolve(image, data_files.items[k]);

                        r = add_layer(places, "data-file", data, layers);
                }
                if (r < 0 || !info.backing[0])
                        break;
                path = resolve(image, info.backing);
                TRY(add_layer(places, "backing", path, layers));
        }
        return r;
}

/*
 * Whether the storage of the disks hangs; all disks of a request are on one storage. Reading from it would use up the
 * request's timeout, and block this process.
 */
static bool is_storage_silent(json_object *places, json_object *disks)
{
        const char *volid = json_get_string(json_get_row(disks, 0), "volume");
        AUTO(lookup_deinit) Lookup found = { 0 };
        AUTO(freep) char *path = NULL;

        return volid && place_name(places, volid, &path) >= 0 && path[0] == '/' &&
               lookup_path(path, &found) == -ETIMEDOUT;
}

int layers_find(json_object *places, json_object *disks, json_object **ret)
{
        int r = (*ret = json_array()) ? 0 : -ENOMEM;

        if (is_storage_silent(places, disks))
                return -ETIMEDOUT;
        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                json_object *layers = json_array();

                json_array_append(*ret, layers);
                TRY(add_chain(places, json_get_row(disks, i), layers));
        }
        return r;
}

/* --- finding the backing files of all images in a directory */

/* Whether the backing file's name shows a snapshot or linked clone that the storage has made, and manages itself. */
static bool is_storages_own(const char *image, const char *backing)
{
        const char *name = strrchr(image, '/') + 1, *below = volid_get_file_name(backing);
        size_t n_dir = (size_t) (name - image);
        bool is_beside = below == backing || (below == backing + n_dir && strncmp(image, backing, n_dir) == 0);
        uint64_t vmid;
        int end = 0;

        if (!str_ends_with(name, ".qcow2"))
                return false;
        if (is_beside && str_skip(below, "snap-"))
                return str_skip(name, "snap-") || file_is_snapshot_of(below, name);
        return sscanf(backing, "../%" SCNu64 "/%n", &vmid, &end) == 1 && backing + end == below &&
               str_skip(below, "base-");
}

static int add_overlay(const char *image, const char *role, const char *name, json_object *rows)
{
        AUTO(freep) char *path = resolve(image, name);
        char shown[PATH_MAX];
        json_object *row;

        if (path && !json_is_utf8(path, strlen(path)))
                return 0;
        row = path ? json_push_object(rows) : NULL;
        JSON_SET(row, J_STRING("role", role), J_STRING("path", path));
        JSON_SET(row, J_STRING("key", str_show(image, strlen(image), shown, sizeof(shown))));
        return 0;
}

static int add_image(const char *path, json_object *rows)
{
        ImageInfo info = { 0 };
        AUTO(strlist_deinit) StrList data_files = STRLIST_INIT;
        int r = read_header(path, NULL, &info, &data_files);

        if (r < 0)
                return r == -EIO || r == -ESTALE ? r : 0;
        for (size_t i = 0; i < data_files.n; i++)
                r = TRY(add_overlay(path, "data-file", data_files.items[i], rows));
        if (info.backing[0] && !is_storages_own(path, info.backing))
                r = add_overlay(path, "backing", info.backing, rows);
        return r;
}

/*
 * Returns whether the search for backing files skips a directory entry. Hidden files are skipped because they are the
 * storage's temporary files. Raw images and containers are skipped because a guest controls their content.
 */
static bool is_ignored(const char *name)
{
        return name[0] == '.' || str_ends_with(name, ".raw") || str_ends_with(name, ".subvol");
}

static int add_tree(const char *path, unsigned depth, json_object *rows)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = depth > SUBDIRECTORIES_MAX ? -ENOTDIR : fs_list_dir(path, &names);

        if (r == -ENOTDIR)
                return add_image(path, rows);
        if (r == -ENOENT || r == -EACCES || r == -ELOOP)
                return 0;
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                AUTO(freep) char *below = NULL;

                if (!is_ignored(names.items[i])) {
                        below = xasprintf("%s/%s", path, names.items[i]);
                        r = 0;
                }
                if (below)
                        r = TRY(add_tree(below, depth + 1, rows));
        }
        return r;
}

int layers_find_overlays(const char *dir, json_object **ret, struct storaged_error *err)
{
        int r = (*ret = json_array()) ? add_tree(dir, 0, *ret) : -ENOMEM;

        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_IMAGES, "can't read the images in %s: %s"), dir, strerror(-r))
                     : 0;
}

/* --- searching for newer overlays or copies that may have replaced a guest's disk */

/* Reads fresh attributes of a file. A link is not followed, because it may lead to a mount that hangs. */
static int stat_fresh(const char *path, struct statx *ret)
{
        const unsigned mask = STATX_TYPE | STATX_MTIME | STATX_BTIME | STATX_NLINK | STATX_SIZE;

        return statx(AT_FDCWD, path, AT_STATX_FORCE_SYNC | AT_SYMLINK_NOFOLLOW, mask, ret) < 0 ? -errno : 0;
}

static uint64_t to_ns(struct statx_timestamp t)
{
        return (uint64_t) t.tv_sec * NS_PER_S + t.tv_nsec;
}

/* Returns the time of the last write, or 0 unless the path is a regular file. */
static uint64_t get_mtime_ns(const char *path)
{
        struct statx st;

        return stat_fresh(path, &st) < 0 || !S_ISREG(st.stx_mode) ? 0 : to_ns(st.stx_mtime);
}

/* Returns the file's creation time. If the file system keeps none, the last write serves as an upper bound. */
static uint64_t get_birth_s(const struct statx *st)
{
        return (uint64_t) (st->stx_mask & STATX_BTIME && st->stx_btime.tv_sec > 0 ? st->stx_btime : st->stx_mtime)
                .tv_sec;
}

/* Whether the name leads to the image, perhaps through a link or through another mount of the same file system. */
static bool leads_to(const char *name, const char *image)
{
        AUTO(lookup_deinit) Lookup named = { 0 }, own = { 0 };

        if (str_eq(name, image))
                return true;
        if (lookup_path(name, &named) < 0)
                return false;
        if (str_eq(named.real, image))
                return true;
        if (!S_ISREG(named.st.st_mode) || !path_is_local(image) || lookup_path(image, &own) < 0)
                return false;
        return named.st.st_dev == own.st.st_dev && named.st.st_ino == own.st.st_ino;
}

/*
 * Returns 1 if `path` has `image` in its backing chain, else 0. An unreadable file is an error only if it is named like
 * an overlay, because a libvirt pool also contains the files of unrelated guests.
 */
static int is_overlay_of(const char *path, const char *image)
{
        AUTO_JSON *rows = json_array();
        int r = add_image(path, rows);

        JSON_EACH (row, rows)
                if (leads_to(json_get_string(row, "path"), image))
                        return 1;
        return r == -ENOMEM || file_has_same_stem(path, image) ? r : 0;
}

/* The search for the images that are newer than a disk. */
typedef struct Search {
        const char *image;
        const char *base; /* the image's backing file, or NULL */
        uint64_t bytes;   /* the image's virtual size; 0 if the search does not look for copies */
        uint64_t since_ns, deadline_usec;
        /*
         * Files that were written before `written_s` or created before `born_s` are ignored, unless they are named
         * after the image.
         */
        uint64_t written_s, born_s;
        uint64_t lost_s; /* a copy that was created after this time is unrelated */
        json_object *except, *copies;
        StrList *overlays;
} Search;

/*
 * Whether to search the entry `name`. The folders of other guests, backups and templates are skipped because they may
 * be many, and a container's folder because it belongs to the container.
 */
static bool may_hold_overlays(const Search *s, const char *dir, const char *name)
{
        if (str_ends_with(dir, "/images") && !name[strspn(name, "0123456789")])
                return strstr(s->image, name) != NULL;
        return !str_eq(name, "dump") && !str_eq(name, "template") && !str_eq(name, "private");
}

/* Returns the image's virtual size, and stores its backing file or NULL in *ret_base. */
static uint64_t measure(const char *path, const char *format, uint64_t length, char **ret_base)
{
        AUTO(strlist_deinit) StrList data_files = STRLIST_INIT;
        ImageInfo info = { 0 };

        if (read_header(path, format, &info, &data_files) < 0)
                return length;
        *ret_base = info.backing[0] ? resolve(path, info.backing) : NULL;
        return info.bytes ?: length;
}

/* The exported definition has the file's name in double quotes, which libvirt never uses. */
bool layers_is_exported(const char *path)
{
        const char *name = strrchr(path, '/');
        AUTO(freep) char *definition = NULL, *xml = NULL, *mention = NULL;

        if (!name)
                return false;
        definition = xasprintf("%.*s/" EXPORT_DEFINITION, (int) (name - path), path);
        mention = xasprintf("%s\"", name);
        if (get_mtime_ns(definition) == 0)
                return false;
        return fs_read_file(definition, DOMAIN_STATUS_MAX, &xml, NULL) >= 0 && strstr(xml, mention);
}

/* Whether `virsh blockcopy` may have made the file: an image of the disk's size, with all layers or only the top. */
static bool may_be_copy(const Search *s, const char *path, const struct statx *st)
{
        AUTO(freep) char *base = NULL;

        if (s->bytes == 0 || str_eq(path, s->image) || !json_is_utf8(path, strlen(path)))
                return false;
        if (st->stx_mask & STATX_BTIME && get_birth_s(st) > s->lost_s)
                return false;
        return (measure(path, NULL, st->stx_size, &base) == s->bytes || st->stx_size == s->bytes) &&
               (!base || str_eq(base, s->base)) && !layers_is_exported(path);
}

static int examine(const Search *s, const char *path, const struct statx *st)
{
        const bool is_recent = (uint64_t) st->stx_mtime.tv_sec >= s->written_s && get_birth_s(st) >= s->born_s;

        if (to_ns(st->stx_mtime) < s->since_ns || strlist_has(s->overlays, path))
                return 0;
        if (!is_recent && !file_has_same_stem(path, s->image))
                return 0;
        if (!is_ignored(volid_get_file_name(path)) && TRY(is_overlay_of(path, s->image)) > 0) {
                strlist_append(s->overlays, path);
                return 0;
        }
        return is_recent && may_be_copy(s, path, st) ? json_push_unique(s->copies, path) : 0;
}

/*
 * Returns whether a directory may contain recently created files. That can be ruled out if its mtime is old and it has
 * no subdirectories, because creating a file updates the mtime. A link count of two means no subdirectories, on file
 * systems that count them.
 */
static bool may_have_new_files(const Search *s, const char *parent, const struct statx *dir)
{
        struct statx above;

        return dir->stx_nlink != 2 || (uint64_t) dir->stx_mtime.tv_sec >= s->born_s || stat_fresh(parent, &above) < 0 ||
               above.stx_nlink <= 2;
}

/*
 * Searches a directory, and `levels` of subdirectories. Continues after an error, and returns the first error. Returns
 * -ETIMEDOUT at the deadline.
 */
static int search_directory(const Search *s, const char *dir, unsigned levels)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(dir, &names);

        VEC_EACH (name, &names) {
                AUTO(freep) char *path = NULL;
                struct statx st;
                int n;

                if (now_usec() > s->deadline_usec)
                        return -ETIMEDOUT;
                if ((*name)[0] == '.' || str_ends_with(*name, ".subvol"))
                        continue;
                if (json_get(s->except, *name) || !may_hold_overlays(s, dir, *name))
                        continue;
                path = xasprintf("%s/%s", dir, *name);
                n = stat_fresh(path, &st);
                if (n >= 0) {
                        if (S_ISREG(st.stx_mode))
                                n = examine(s, path, &st);
                        else if (S_ISDIR(st.stx_mode) && levels > 0 && may_have_new_files(s, dir, &st))
                                n = search_directory(s, path, levels - 1);
                }
                if (r == 0 && n != -ENOENT && n != -EACCES)
                        r = n;
        }
        return r;
}

/*
 * Searches one tree. If the tree is a second mount of a directory above the image, that directory is searched instead,
 * so that the results have the paths that the guest uses.
 */
static int search_tree(const Search *s, const Lookup *top)
{
        AUTO(freep) char *dir = xstrdup(path_is_local(s->image) ? s->image : "");
        struct stat st;

        for (char *slash; (slash = strrchr(dir, '/'));) {
                *slash = '\0';
                if (stat(dir, &st) == 0 && st.st_dev == top->st.st_dev && st.st_ino == top->st.st_ino)
                        return search_directory(s, dir, SUBDIRECTORIES_MAX);
        }
        return search_directory(s, top->real, SUBDIRECTORIES_MAX);
}

static void search_trees(Search *s, json_object *args, json_object *answer)
{
        JSON_EACH (tree, json_get(args, "trees")) {
                AUTO(lookup_deinit) Lookup top = { 0 };
                int r = lookup_path(json_object_get_string(tree), &top);

                s->deadline_usec = json_get_bool(args, "patient", false) ? UINT64_MAX : now_usec() + TREE_USEC;
                if (r >= 0)
                        r = search_tree(s, &top);
                if (r < 0)
                        JSON_SET(answer, J_VALUE("unsearched", json_object_get(tree)));
        }
}

/* Lists the image's newer overlays in `ret`, and adds the other results of the search to `answer`. */
static int list_newer(const char *image, json_object *args, json_object *answer, StrList *ret)
{
        AUTO(freep) char *dir = NULL, *base = NULL;
        struct statx st = { 0 };
        const bool is_file = path_is_local(image) && !path_is_device(image) && stat_fresh(image, &st) >= 0;
        /*
         * args["after"] is in whole seconds, which is the precision of the cluster file system. Within that second,
         * only the image's own mtime can show which file was written first. So if the image is not a file, start at the
         * next second.
         */
        const uint64_t after_ns = (json_get_uint(args, "after", 0) + !is_file) * NS_PER_S;
        const uint64_t tolerance_ns = json_get_bool(args, "with-unwritten", false) ? FLUSH_NS : 0;
        const uint64_t written_ns = to_ns(st.stx_mtime);
        Search s = { image,
                     .since_ns = MAX(after_ns, written_ns - MIN(written_ns, tolerance_ns)),
                     .deadline_usec = UINT64_MAX,
                     .written_s = json_get_uint(args, "written-after", 0),
                     .born_s = json_get_uint(args, "born-after", 0),
                     .lost_s = json_get_uint(args, "born-before", 0),
                     .except = json_get(args, "except"),
                     .copies = json_ensure(answer, "copies", json_array),
                     .overlays = ret };
        int r = 0;

        JSON_SET(answer, J_UINT("written", (uint64_t) st.stx_mtime.tv_sec));

        if (s.lost_s > 0)
                s.bytes = is_file ? measure(image, json_get_string(args, "format"), st.stx_size, &base)
                                  : json_get_uint(args, "size", 0);
        s.base = base;
        if (is_file) {
                dir = xstrndup(image, (size_t) (strrchr(image, '/') - image));
                r = search_directory(&s, dir, 0);
        }
        search_trees(&s, args, answer);
        return r;
}

/*
 * Returns whether the overlay is named like a snapshot of libvirt, which takes the base image's name and replaces its
 * suffix. An overlay with another name may be a clone or a backup's scratch file. A scratch file holds old data, and by
 * default its name has a suffix appended instead.
 */
static bool is_snapshot_of(const char *overlay, const char *image)
{
        return file_has_same_stem(overlay, image) && !str_skip(str_skip(overlay, image) ?: "", ".") &&
               !strstr(strrchr(overlay, '/'), "scratch") && json_is_utf8(overlay, strlen(overlay));
}

/*
 * Checks whether the image's backing layers may have newer data than the image. Reports a backing file that was written
 * after the image, and any backing device, because a device has no mtime to compare.
 *
 * A difference of up to FLUSH_NS is tolerated, because a base is flushed just after its overlay is made. A base in
 * another folder is a template, whose mtime may merely have been touched, so it counts only with args["patient"].
 */
static void check_bases(const char *image, json_object *args, json_object *answer)
{
        const uint64_t since_ns = MAX(json_get_uint(args, "after", 0) * NS_PER_S, get_mtime_ns(image)) + FLUSH_NS;
        const size_t n_dir = (size_t) (volid_get_file_name(image) - image);
        const bool is_patient = json_get_bool(args, "patient", false);
        AUTO(freep) char *layer = xstrdup(image);
        ImageInfo info = { 0 };

        for (unsigned i = 0; i < DEPTH_MAX; i++) {
                AUTO(strlist_deinit) StrList data_files = STRLIST_INIT;
                AUTO(freep) char *above = TAKE(layer);

                if (is_ignored(above) || read_header(above, info.backing_format, &info, &data_files) < 0)
                        return;
                if (!info.backing[0] || is_storages_own(above, info.backing))
                        return;
                layer = resolve(above, info.backing);
                if (!path_is_local(layer) || path_is_device(layer)) {
                        JSON_SET(answer, J_BOOL01("timeless-base", true));
                        return;
                }
                if ((strncmp(layer, image, n_dir) == 0 || is_patient) && get_mtime_ns(layer) > since_ns) {
                        JSON_SET(answer, J_BOOL01("newer-base", true));
                        return;
                }
        }
}

/* Whether the path is on a shared storage. Elsewhere, this node may have an unrelated file of the same name. */
static bool is_shared(const char *real, json_object *args)
{
        JSON_EACH (tree, json_get(args, "trees")) {
                AUTO(lookup_deinit) Lookup top = { 0 };

                if (lookup_path(json_object_get_string(tree), &top) >= 0 &&
                    str_skip(str_skip(real, top.real) ?: "", "/"))
                        return true;
        }
        return false;
}

static bool is_up_to_date(const char *image, const char *other, json_object *args)
{
        AUTO(lookup_deinit) Lookup found = { 0 };

        if (!path_is_local(other) || lookup_path(other, &found) < 0 || !S_ISREG(found.st.st_mode))
                return false;
        return str_eq(image, found.real) ||
               (get_mtime_ns(image) > get_mtime_ns(found.real) && is_shared(found.real, args));
}

int layers_find_newer(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *image = json_get_string(args, "path") ?: "", *mirror = json_get_string(args, "mirror");
        /* A device is not resolved, as it is not active yet. A missing file is left for the guest's start to report. */
        AUTO(freep) char *top = path_is_local(image) && !path_is_device(image) ? realpath(image, NULL) : xstrdup(image);
        bool is_certain = true;
        int r = (*ret = json_empty_object()) ? 0 : -ENOMEM;

        if (r == 0 && top && json_get_bool(args, "idle-base", false))
                check_bases(top, args, *ret);
        for (unsigned depth = 1; r == 0 && top && is_certain; depth++) {
                AUTO(strlist_deinit) StrList newer = STRLIST_INIT;
                char shown[PATH_MAX];
                const char *next;

                if (mirror && is_up_to_date(top, mirror, args))
                        JSON_SET(*ret, J_BOOL01("older-mirror", true));
                r = list_newer(top, args, *ret, &newer);
                if (newer.n == 0)
                        break;
                next = newer.items[0];
                is_certain = r == 0 && newer.n == 1 && depth < DEPTH_MAX && is_snapshot_of(next, top);
                r = 0; /* once an overlay is found, an incomplete search only makes the answer uncertain */
                JSON_SET(*ret,
                         J_STRING("overlay", is_certain ? next : str_show(next, strlen(next), shown, sizeof(shown))),
                         J_BOOL01("certain", is_certain));
                str_assign(&top, next);
                json_object_object_del(args, "format");
        }
        return r < 0 && r != -EACCES && r != -ENOENT
                       ? error_set(err, r, MSG(CANNOT_READ_IMAGES_BESIDE, "can't read the images beside %s: %s"), image,
                                   strerror(-r))
                       : 0;
}
