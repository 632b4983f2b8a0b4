/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maps file names to volume ids. A name is first compared literally, because that works even while its storage hangs.
 * Only then are links resolved, and devices looked up in sysfs.
 */
#include "helpers/guest/place.h"

#include <ctype.h>
#include <glob.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/mounts.h"
#include "base/procfs.h"
#include "base/try.h"
#include "helpers/guest/lookup.h"
#include "wire/image/layer-link.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/qemu-args.h"
#include "wire/traits.h"
#include "wire/volname.h"

#define MOUNT_TABLE_MAX (16u << 20)

/* A row of `places`. Each open file of each guest is compared with each row, so its JSON is read only once. */
typedef struct Place {
        const char *storage, *dir, *prefix; /* borrowed from the row; `prefix` may be NULL */
        json_object *hints;
        bool is_flat, is_strict, is_remote, is_whole;
        char *real; /* `dir` with links resolved; NULL until it is needed */
        bool is_case_known, may_ignore_case;
} Place;

static void place_free(json_object *row, void *data)
{
        Place *place = data;

        (void) row;
        free(place->real);
        free(place);
}

/* The result belongs to the row. */
static Place *get_place(json_object *places, size_t index)
{
        json_object *row = json_get_row(places, index);
        Place *place = json_object_get_userdata(row);

        if (place)
                return place;
        place = xcalloc(1, sizeof(*place));
        *place = (Place) { .storage = json_get_string(row, "storage") ?: "",
                           .dir = json_get_string(row, "dir") ?: "",
                           .prefix = json_get_string(row, "prefix"),
                           .hints = json_get(row, "hints"),
                           .is_flat = json_get_bool(row, "flat", false),
                           .is_strict = json_get_bool(row, "strict", false),
                           .is_remote = json_get_bool(row, "remote", false),
                           .is_whole = json_get_bool(row, "whole", false) };
        json_object_set_userdata(row, place, place_free);
        return place;
}

static char *read_attribute(dev_t device, const char *name)
{
        char path[96], text[4096];

        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(device), minor(device), name);
        return procfs_read_head(path, text, sizeof(text)) < 0 ? NULL : xstrndup(text, strcspn(text, "\n"));
}

static void add_logical_volume(StrBuf *b, const char *map)
{
        strbuf_adds(b, "/dev/");
        /* device-mapper doubles each dash within a VG or LV name */
        for (const char *p = map; *p; p += str_skip(p, "--") ? 2 : 1)
                strbuf_addc(b, p[0] == '-' && p[1] != '-' ? '/' : *p);
}

static char *name_rbd_device(dev_t device)
{
        AUTO(freep) char *pool = read_attribute(device, "device/pool"), *image = read_attribute(device, "device/name");
        AUTO(freep) char *space = read_attribute(device, "device/pool_ns");

        if (!pool || !image)
                return NULL;
        return xasprintf("rbd:%s/%s%s%s", pool, space ?: "", space && space[0] ? "/" : "", image);
}

/* Returns the device's name as /dev/VG/LV or rbd:POOL/IMAGE, or NULL for other devices. */
static char *name_device(dev_t device)
{
        AUTO(freep) char *uuid = read_attribute(device, "dm/uuid"), *map = NULL;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (!uuid)
                return name_rbd_device(device);
        if (str_skip(uuid, "LVM-") && (map = read_attribute(device, "dm/name")))
                add_logical_volume(&b, map);
        return b.len > 0 ? strbuf_take(&b) : NULL;
}

char *place_name_device(const char *path)
{
        struct stat st;

        return path_is_device(path) && stat(path, &st) == 0 && S_ISBLK(st.st_mode) ? name_device(st.st_rdev) : NULL;
}

/* Derives /dev/VG/LV or rbd:POOL/IMAGE from the name of a link, for a device that is not active. */
static char *name_link(const char *path)
{
        const char *mapper_name = str_skip(path, "/dev/mapper/");
        const char *map = mapper_name ?: str_skip(path, "/dev/disk/by-id/dm-name-");
        const char *cluster = str_skip(path, "/dev/rbd-pve/");
        const char *image = cluster && strchr(cluster, '/') ? strchr(cluster, '/') + 1 : str_skip(path, "/dev/rbd/");
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (str_skip(path, LAYER_LINKS "/")) {
                char *plain = xstrdup(path);

                layer_link_to_path(plain);
                return plain;
        }
        if (image)
                strbuf_addf(&b, "rbd:%s", image);
        else if (map)
                add_logical_volume(&b, map);
        return b.len > 0 ? strbuf_take(&b) : NULL;
}

/*
 * Looks up a directory as "DIR/.". A timeout marks the parent of the looked-up path as hanging, so this form affects
 * only the paths below DIR, and not the storages beside it.
 */
static int lookup_dir(const char *dir, Lookup *ret)
{
        AUTO(freep) char *inside = xasprintf("%s/.", dir);

        return lookup_path(inside, ret);
}

/* Returns the storage's directory with links resolved. The result is cached in `place`. */
static const char *get_real_dir(Place *place)
{
        AUTO(lookup_deinit) Lookup found = { 0 };
        const char *dir = place->dir;

        if (dir[0] != '/' || place->is_remote)
                return NULL;
        if (!place->real)
                place->real = xstrdup(lookup_dir(dir, &found) < 0 ? dir : found.real);
        return place->real;
}

/* The kernel's WWID of a whole SCSI or NVMe disk, or of the paths of a multipath map; or NULL. */
static char *read_wwid(dev_t device)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        AUTO(freep) char *uuid = read_attribute(device, "dm/uuid");
        char name[64], *wwid = NULL;

        if (!uuid || !str_skip(uuid, "mpath-")) {
                wwid = read_attribute(device, "device/wwid");
                return wwid ?: read_attribute(device, "wwid");
        }
        (void) snprintf(name, sizeof(name), "/sys/dev/block/%u:%u/slaves", major(device), minor(device));
        (void) fs_list_dir(name, &paths);
        for (size_t i = 0; !wwid && i < paths.n; i++) {
                (void) snprintf(name, sizeof(name), "slaves/%.31s/device/wwid", paths.items[i]);
                wwid = read_attribute(device, name);
        }
        return wwid;
}

static bool has_wwid(dev_t device, const char *wwid)
{
        AUTO(freep) char *own = wwid && wwid[0] ? read_wwid(device) : NULL;

        return own && str_eq(own, wwid);
}

/*
 * Returns whether `dir` is a pattern such as "/dev/x/lun-*", which stands for the entries of /dev/x that begin with
 * "lun-". The rest of an entry's name is the volume's name.
 */
static bool has_wildcard(const char *dir)
{
        return path_is_device(dir) && str_ends_with(dir, "*");
}

/* The part of the path that names an entry of `dir`; or NULL. */
static const char *skip_dir(const char *path, const char *dir)
{
        const char *rest = str_skip(path, dir);

        if (has_wildcard(dir))
                return strncmp(path, dir, strlen(dir) - 1) == 0 ? path + strlen(dir) - 1 : NULL;
        return rest ? str_skip(rest, "/") : NULL;
}

/*
 * Returns the entry of `dir` that leads to `device`, or to any device with the optional `wwid`. Returns NULL if none
 * does.
 */
static char *find_entry(const char *dir, dev_t device, const char *wwid)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *top = xstrndup(dir, has_wildcard(dir) ? (size_t) (strrchr(dir, '/') - dir) : strlen(dir));

        if (top)
                (void) fs_list_dir(top, &names); /* the directory is missing while no volume is active */
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *path = xasprintf("%s/%s", top, names.items[i]);
                struct stat st;
                const bool is_device = skip_dir(path, dir) && stat(path, &st) >= 0 && S_ISBLK(st.st_mode);

                if (is_device && (st.st_rdev == device || has_wwid(st.st_rdev, wwid)))
                        return TAKE(path);
        }
        return NULL;
}

/*
 * Appends the symbolic links by which storages refer to a device. This is for devices that are neither LVM nor RBD, and
 * so have no volume name in sysfs. A link may lead to another SAN path of the LUN than the one that the guest has
 * opened, because udev moves its links to the newest path.
 */
static int find_links(json_object *places, dev_t device, StrList *ret)
{
        AUTO(freep) char *wwid = read_wwid(device);

        for (size_t i = 0; i < json_count_rows(places); i++) {
                Place *place = get_place(places, i);
                const char *dir = place->dir;
                AUTO(freep) char *path = NULL;

                if (!place->is_flat || (!path_is_device(dir) && !(dir = get_real_dir(place))))
                        continue;
                path = find_entry(dir, device, NULL);
                if (!path && wwid)
                        path = find_entry(dir, device, wwid);
                if (path)
                        strlist_append(ret, path);
        }
        return 0;
}

/* Appends the storages' links to an iSCSI LUN, which is searched in the kernel's sessions to `target`. */
static int find_lun_links(json_object *places, const char *target, const char *lun, StrList *ret)
{
        AUTO(globfree) glob_t devices = { 0 };
        char pattern[128];

        (void) snprintf(pattern, sizeof(pattern), "/sys/class/iscsi_session/*/device/target*/*:%lu/block/*/dev",
                        strtoul(lun, NULL, 10));
        if (glob(pattern, 0, NULL, &devices) == GLOB_NOSPACE)
                return -ENOMEM;
        for (size_t i = 0; ret->n == 0 && i < devices.gl_pathc; i++) {
                AUTO(freep) char *path = NULL, *name = NULL, *number = NULL;
                const char *file = devices.gl_pathv[i];
                unsigned high, low;

                path = xasprintf("%.*s/targetname", (int) (strstr(file, "/device/") - file), file);
                if (fs_read_file(path, 4096, &name, NULL) < 0 || fs_read_file(file, 64, &number, NULL) < 0)
                        continue;
                name[strcspn(name, "\n")] = '\0';
                if (strcasecmp(name, target) == 0 && sscanf(number, "%u:%u", &high, &low) == 2)
                        TRY(find_links(places, makedev(high, low), ret));
        }
        return 0;
}

/*
 * Appends the links to a LUN that QEMU names iscsi://PORTAL/TARGET/LUN, and libvirt iscsi:TARGET/LUN. The portal is
 * ignored.
 */
static int resolve_iscsi(json_object *places, const char *name, StrList *ret)
{
        const char *portal = str_skip(name, "//"), *rest = name;
        AUTO(freep) char *target = NULL;

        if (portal)
                rest = str_skip(strchrnul(portal, '/'), "/") ?: "";
        target = xstrndup(rest, strcspn(rest, "/"));
        return find_lun_links(places, target, str_skip(strchrnul(rest, '/'), "/") ?: "0", ret);
}

/* Appends the names by which storages may know the block device. */
static int resolve_device(json_object *places, dev_t device, StrList *ret)
{
        AUTO(freep) char *name = name_device(device);

        if (!name)
                return find_links(places, device, ret);
        strlist_append(ret, name);
        return 0;
}

/* Appends the names by which storages may know the path. Only a device can have several names. */
static int resolve(json_object *places, const char *path, StrList *ret)
{
        AUTO(lookup_deinit) Lookup found = { 0 };
        AUTO(freep) char *name = NULL;

        if (lookup_path(path, &found) < 0) {
                name = name_link(path);
                if (name)
                        strlist_append(ret, name);
                return 0;
        }
        if (!S_ISBLK(found.st.st_mode)) {
                strlist_append(ret, found.real);
                return 0;
        }
        return resolve_device(places, found.st.st_rdev, ret);
}

static bool is_for_loose_files(Place *place)
{
        return str_eq(place->prefix, VOLNAME_LOOSE);
}

/*
 * Returns whether `rest`, a path relative to the storage's directory, is the name of a volume that can have a lease, or
 * of a part of such a volume.
 */
static bool fits_layout(Place *place, const char *rest)
{
        const bool is_of_guest = !place->prefix && isdigit((unsigned char) rest[0]);
        AUTO(freep) char *volname = NULL;
        struct storaged_volname parsed;

        if (is_of_guest && (strstr(rest, "/snap-") || strstr(rest, ".subvol/")))
                return true;
        volname = xasprintf("%s%s", place->prefix ?: "", rest);
        return (place->prefix || is_of_guest) &&
               volname_parse_leased(STORAGED_NAMING_FILE, volname, &parsed, NULL) >= 0;
}

/*
 * Returns the path relative to the directory of the storage that `place` describes, or NULL if the path is not on that
 * storage.
 */
static const char *match(Place *place, const char *path, bool is_resolved)
{
        const char *dir = place->dir, *rest;
        /*
         * A "flat" storage has no subdirectories. For example, a pool does not include the volumes in its namespaces.
         */
        bool is_flat = place->is_flat;
        const char *real = is_resolved && path_is_local(path) && !path_is_device(path) ? get_real_dir(place) : NULL;

        rest = skip_dir(path, real ?: dir);
        if (place->is_whole)
                return rest || str_eq(path, real ?: dir) ? "any" : NULL;
        if (!rest || (strstr(rest - 1, "/.") && !is_for_loose_files(place)))
                return NULL;
        if (strstr(rest - 1, "//") || (is_flat && strchr(rest, '/')))
                return NULL;
        if (place->is_strict && !fits_layout(place, rest))
                return NULL;
        return json_is_utf8(rest, strlen(rest)) ? rest : NULL;
}

/*
 * Whether the directory's file system may be case-insensitive. The mount table is read, so that no storage is accessed.
 * The result is cached in `place`.
 */
static bool may_ignore_case(Place *place, const char *dir)
{
        static const char *const types[] = { "cifs", "smb3", "exfat", "vfat", "ntfs3", "fuseblk", "fuse" };
        AUTO(freep) char *table = NULL;
        Mount mount;

        if (place->is_case_known)
                return place->may_ignore_case;
        if (fs_read_file("/proc/self/mountinfo", MOUNT_TABLE_MAX, &table, NULL) >= 0 &&
            mounts_text_find(table, dir, &mount) > 0)
                for (size_t i = 0; i < ELEMENTSOF(types); i++)
                        place->may_ignore_case |= str_eq(mount.type, types[i]);
        place->is_case_known = true;
        return place->may_ignore_case;
}

/* Whether the name has the form VMID/vm-VMID-disk-N.FORMAT, which is in lower case on every storage. */
static bool is_generated_name(const char *rest)
{
        int end = 0;

        (void) sscanf(rest, "%*[0-9]/vm-%*[0-9]-disk-%*[0-9].%*[a-z0-9]%n", &end);
        return end > 0 && rest[end] == '\0';
}

/* Returns the path in the storage's own letter case, or NULL. A guest may use any case that the file system accepts. */
static char *respell(Place *place, const char *path)
{
        AUTO(lookup_deinit) Lookup top = { 0 }, file = { 0 };
        const char *dir = place->dir;
        size_t n = strlen(dir);
        const bool is_below_dir =
                dir[0] == '/' && !path_is_device(dir) && strncasecmp(path, dir, n) == 0 && path[n] == '/';

        if (!is_below_dir || is_generated_name(skip_dir(path, dir) ?: "") || !may_ignore_case(place, dir))
                return NULL;
        if (lookup_spelling(path, &file) < 0 || lookup_spelling(dir, &top) < 0 || !str_skip(file.real, top.real))
                return NULL;
        memcpy(file.real, dir, n);
        return TAKE(file.real);
}

static bool is_hinted(Place *place, const char *name)
{
        for (size_t i = 0; i < json_count_rows(place->hints); i++) {
                const char *hint = json_object_get_string(json_get_row(place->hints, i));

                for (const char *at = name; (at = strstr(at, hint)); at++)
                        if (strchr("\\\":;]", at[strlen(hint)]))
                                return true;
        }
        return false;
}

/* Returns the length of the volume's name in `rest`. A file inside a container's directory belongs to that volume. */
static int length_of_name(const char *rest)
{
        const char *inside = strstr(rest, ".subvol/");

        return (int) (inside ? (size_t) (inside - rest) + strlen(".subvol") : strlen(rest));
}

/*
 * Appends the path's volume id on each matching storage, and returns their number. Two Ceph clusters may have pools of
 * the same name, so the storages that `name` hints at are preferred.
 */
static int collect(json_object *places, const char *name, const char *path, bool is_resolved, json_object *volids)
{
        int n = 0;

        for (int pass = 0; pass < 2 && n == 0; pass++)
                for (size_t i = 0; i < json_count_rows(places); i++) {
                        Place *place = get_place(places, i);
                        bool is_candidate = !is_for_loose_files(place) && (pass > 0 || is_hinted(place, name));
                        AUTO(freep) char *volid = NULL, *listed = is_candidate ? respell(place, path) : NULL;
                        const char *rest = is_candidate ? match(place, listed ?: path, is_resolved) : NULL;

                        if (!rest)
                                continue;
                        volid = xasprintf("%s:%s%.*s", place->storage, place->prefix ?: "", length_of_name(rest), rest);
                        if (json_push_unique(volids, volid) < 0)
                                return -ENOMEM;
                        n++;
                }
        return n;
}

/* Like collect(). Tries the storages' directories as they are configured, and then with links resolved. */
static int collect_either(json_object *places, const char *path, json_object *volids)
{
        int n = TRY(collect(places, path, path, false, volids));

        return n > 0 ? n : collect(places, path, path, true, volids);
}

/*
 * Returns true unless the path is a regular file on the storage's own file system. That excludes mounts below the
 * storage's directory, which may be local to this node. If the storage hangs, the path is assumed to belong to it.
 */
static bool is_foreign(const char *dir, const char *path)
{
        AUTO(lookup_deinit) Lookup top = { 0 }, file = { 0 };

        return lookup_path(path, &file) >= 0 &&
               (!S_ISREG(file.st.st_mode) || (lookup_dir(dir, &top) >= 0 && top.st.st_dev != file.st.st_dev));
}

/*
 * Appends the volume ids of a file that is in a storage's directory but does not follow the storage's naming layout.
 * Returns the number of ids. `path` must contain no symbolic links.
 */
static int collect_loose(json_object *places, const char *path, bool may_touch, json_object *volids)
{
        int n = 0;

        for (size_t i = 0; i < json_count_rows(places); i++) {
                Place *place = get_place(places, i);
                AUTO(freep) char *volid = NULL, *listed = NULL;
                const char *rest;

                if (!is_for_loose_files(place))
                        continue;
                listed = may_touch ? respell(place, path) : NULL;
                rest = match(place, listed ?: path, false);
                if (!rest)
                        rest = match(place, path, true);
                if (!rest || (may_touch && is_foreign(place->dir, path)))
                        continue;
                volid = xasprintf("%s:" VOLNAME_LOOSE "%s", place->storage, rest);
                if (json_push_unique(volids, volid) < 0)
                        return -ENOMEM;
                n++;
        }
        return n;
}

/* Appends the file's volume ids, also trying the paths that other mounts give the file. */
static int collect_by_mounts(json_object *places, const char *real, json_object *volids)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        int n = 0;

        TRY(mounts_list_aliases(real, &paths));
        VEC_EACH (path, &paths)
                n += TRY(collect_either(places, *path, volids));
        if (n == 0)
                n = TRY(collect_loose(places, real, true, volids));
        for (size_t i = 0; n == 0 && i < paths.n; i++)
                n = TRY(collect_loose(places, paths.items[i], true, volids));
        return n;
}

/*
 * Returns whether any storage in `places` has the flag "whole". Every path in such a storage's directory counts as its
 * own, even if the file is missing or its mount hangs.
 */
static bool has_whole_place(json_object *places)
{
        for (size_t i = 0; i < json_count_rows(places); i++)
                if (get_place(places, i)->is_whole)
                        return true;
        return false;
}

static bool is_file_path(const char *path)
{
        return path_is_local(path) && !path_is_device(path);
}

int place_find(json_object *places, const char *name, json_object *volids)
{
        AUTO(strlist_deinit) StrList real = STRLIST_INIT;
        AUTO_JSON *file = NULL;
        int r = TRY(qemu_file_parse(name, &file));
        const char *path = json_get_string(file, "path");

        if (path)
                r = TRY(collect(places, name, layer_skip_detour(path), false, volids));
        /* A name in /dev/disk is resolved even after a match, because other storages may offer the same LUN. */
        if (path && (r == 0 ? path[0] == '/' : str_skip(path, "/dev/disk/") != NULL))
                r = TRY(resolve(places, path, &real));
        else if (r == 0 && path && str_skip(path, "iscsi:"))
                TRY(resolve_iscsi(places, str_skip(path, "iscsi:"), &real));
        for (size_t i = 0; i < real.n; i++)
                r = TRY(collect(places, name, real.items[i], true, volids));
        if (r == 0 && real.n == 1 && is_file_path(real.items[0]))
                r = TRY(collect_by_mounts(places, real.items[0], volids));
        if (r == 0 && real.n == 0 && is_file_path(path))
                TRY(has_whole_place(places) ? collect_by_mounts(places, layer_skip_detour(path), volids)
                                            : collect_loose(places, layer_skip_detour(path), true, volids));
        return 0;
}

/* Whether the path is an entry of /dev itself. No storage is mounted there, so its lookup can't hang. */
static bool is_device_node(const char *path)
{
        return str_skip(path, "/dev/") && !strchr(path + strlen("/dev/"), '/');
}

/* Like place_find() for an open block device, without the thread that guards a lookup. */
static int find_open_device(json_object *places, const char *path, dev_t device, json_object *volids)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (TRY(collect(places, path, path, false, volids)) == 0)
                TRY(resolve_device(places, device, &names));
        VEC_EACH (name, &names)
                TRY(collect(places, path, *name, true, volids));
        return 0;
}

int place_find_open(json_object *places, const char *path, bool is_of_guest, json_object *volids)
{
        struct stat st;

        if (is_device_node(path) && lstat(path, &st) == 0 && S_ISBLK(st.st_mode))
                return find_open_device(places, path, st.st_rdev, volids);
        if (str_skip(path, "/dev/"))
                return place_find(places, path, volids);
        if (TRY(collect_either(places, path, volids)) == 0 && is_of_guest)
                TRY(collect_loose(places, path, false, volids));
        return 0;
}

int place_name(json_object *places, const char *volid, char **ret)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        const char *volname = strchr(volid, ':'), *rest = NULL, *dir;
        const Place *found = NULL;

        for (size_t i = 0; volname && i < json_count_rows(places); i++) {
                Place *place = get_place(places, i);
                const char *prefix = place->prefix;

                if (str_skip(volid, place->storage) != volname ||
                    (prefix ? !str_skip(volname + 1, prefix) : found != NULL))
                        continue;
                found = place;
                rest = prefix ? volname + 1 + strlen(prefix) : volname_canonical(volname + 1);
        }
        if (!found)
                return -ENOENT;
        dir = found->dir;
        if (has_wildcard(dir))
                strbuf_addf(&b, "%.*s%s", (int) strlen(dir) - 1, dir, rest);
        else
                strbuf_addf(&b, "%s/%s", dir, rest);
        JSON_EACH (hint, found->hints)
                strbuf_addf(&b, "%s%s;", hint_i == 0 ? ":mon_host=" : "", json_object_get_string(hint));
        *ret = strbuf_take(&b);
        return *ret ? 0 : -ENOMEM;
}

/*
 * Returns whether two files are in the same directory. Two mounts of one export may have different device numbers, so
 * an equal ctime of the directories is accepted instead. Modifies both arguments by cutting off the file names.
 */
static bool is_same_directory(char *file, char *other)
{
        AUTO(lookup_deinit) Lookup a = { 0 }, b = { 0 };

        *strrchr(file, '/') = *strrchr(other, '/') = '\0';
        if (lookup_path(file, &a) < 0 || lookup_path(other, &b) < 0 || a.st.st_ino != b.st.st_ino)
                return false;
        return a.st.st_dev == b.st.st_dev ||
               (a.st.st_ctim.tv_sec == b.st.st_ctim.tv_sec && a.st.st_ctim.tv_nsec == b.st.st_ctim.tv_nsec);
}

int place_is_same(json_object *places, const char *volid, const char *other)
{
        AUTO(freep) char *a = NULL, *b = NULL;
        int r = place_name(places, volid, &a);

        if (r == 0)
                r = place_name(places, other, &b);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return str_eq(a, b) || (a[0] == '/' && b[0] == '/' && is_same_directory(a, b));
}

/*
 * Returns whether two paths name the same directory entry. Looking up `other` may hang, so it is done only if the file
 * names match and `own` exists.
 */
static bool is_same_entry(const char *own, const char *other)
{
        AUTO(lookup_deinit) Lookup found = { 0 };
        AUTO(freep) char *a = xstrdup(own), *b = xstrdup(other);

        return a && b && own[0] == '/' && str_eq(strrchr(own, '/'), strrchr(other, '/')) &&
               lookup_path(own, &found) >= 0 && is_same_directory(a, b);
}

/*
 * Returns the volume id that the file would have on the storage `place`. An image's id includes its folder, unless the
 * storage has a flat layout.
 */
static void guess_id(Place *place, const char *path, char **ret)
{
        const char *prefix = place->prefix, *name = strrchr(path, '/');

        if (!prefix && !place->is_flat && name > path)
                name = memrchr(path, '/', (size_t) (name - path));
        *ret = xasprintf("%s:%s%s", place->storage, prefix ?: "", name + 1);
}

static int add_if_same(json_object *places, const char *volid, const char *path, json_object *row)
{
        AUTO(freep) char *own = NULL;
        int r = json_is_utf8(volid, strlen(volid)) ? place_name(places, volid, &own) : -ENOENT;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (is_same_entry(own, path))
                JSON_SET(row, J_STRING("volume", volid));
        return 0;
}

/* Sets "volume" in `row` if the path leads to the volume, or to one of the snapshot files beside the volume. */
static int add_if_part_of(json_object *places, const char *volid, const char *path, json_object *row)
{
        const char *name = strrchr(path, '/') + 1, *own = volid_get_file_name(volid);
        AUTO(freep) char *part = NULL;

        if (!file_is_snapshot_of(name, own))
                return add_if_same(places, volid, path, row);
        part = xasprintf("%.*s%s", (int) (own - volid), volid, name);
        return add_if_same(places, part, path, row);
}

static int add_if_subject(json_object *places, const char *subject, const char *path, json_object *row)
{
        if (strchr(subject, ':'))
                return add_if_part_of(places, subject, path, row);
        for (size_t i = 0; i < json_count_rows(places); i++) {
                Place *place = get_place(places, i);
                AUTO(freep) char *volid = NULL;

                if (str_eq(place->storage, subject)) {
                        guess_id(place, path, &volid);
                        TRY(add_if_same(places, volid, path, row));
                }
        }
        return 0;
}

int place_find_indirect(json_object *places, const char *subject, const char *name, json_object *row)
{
        AUTO(strlist_deinit) StrList real = STRLIST_INIT;
        AUTO(freep) char *named = NULL;
        int r = name[0] == '/' ? resolve(places, name, &real) : place_name(places, name, &named);
        char *path = real.n > 0 ? real.items[0] : named;

        if (r < 0 || !path_is_local(path) || path_is_device(path))
                return r == -ENOENT ? 0 : r;
        TRY(add_if_subject(places, subject, path, row));
        if (json_get(row, "volume") || path[length_of_name(path)] == '\0')
                return 0;
        path[length_of_name(path)] = '\0';
        return add_if_subject(places, subject, path, row);
}

/*
 * Returns whether the path could not be identified because its lookup hangs. A volume's own path is recognized by its
 * name alone, but any other path may be a link.
 */
static bool is_unresolved(const char *path, json_object *volids)
{
        const char *volid = json_object_get_string(json_get_row(volids, 0));

        return path_is_local(path) && (!volid || volid_is_loose(volid)) && lookup_is_silent(path);
}

int place_describe(json_object *places, const char *name, json_object *disk)
{
        AUTO_JSON *volids = json_array(), *file = NULL;

        TRY(qemu_file_parse(name, &file));
        TRY(place_find(places, name, volids));
        TRY(json_copy_members(disk, file, (const char *const[]) { "path", "format", NULL }));
        if (is_unresolved(json_get_string(file, "path"), volids))
                JSON_SET(disk, J_BOOL01("unresolved", true));
        if (json_get(file, "has_offset"))
                JSON_SET(disk, J_STRING("pinned", MSG(SEES_ONLY_PART_VOLUME,
                                                      "it sees only a part of the volume: stop the guest first")));
        JSON_SET(disk, J_STRING("volume", json_object_get_string(json_get_row(volids, 0))));
        if (json_count_rows(volids) > 1)
                JSON_SET(disk, J_VALUE("aliases", TAKE(volids)));
        return 0;
}
