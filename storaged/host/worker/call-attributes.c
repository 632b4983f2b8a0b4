/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The call "copy_attributes" copies the metadata of a volume, which a stream of its data does not carry. A file gets
 * its owner, mode and extended attributes, which include its ACL. A backup also gets its log. Many network shares can't
 * store all of this metadata, and a disk works without it, so a loss is only reported.
 *
 * In a container's directory, the attributes are part of the data, and all must be kept. tar copies only some of them,
 * because it runs without CAP_SYS_ADMIN, and it merely warns about the others.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "host/worker/call.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "wire/backup-name.h"

/* the attribute in which libvirt saves a file's original owner while a guest uses the file */
#define LIBVIRT_OWNER "trusted.libvirt.security.dac"

DEFINE_CLEANUP(DIR *, closedir)

typedef struct Attributes {
        char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX], other[XATTR_SIZE_MAX];
        size_t len; /* the bytes used in `names` */
} Attributes;

#define EACH_NAME(name, a) for (const char *name = (a)->names; name < (a)->names + (a)->len; name += strlen(name) + 1)

static int list_names(Attributes *a, const char *path)
{
        ssize_t n = llistxattr(path, a->names, sizeof(a->names));

        a->len = n > 0 ? (size_t) n : 0;
        return n >= 0 || errno == EOPNOTSUPP ? 0 : -errno;
}

/*
 * Returns whether to copy an attribute. Attributes of the file system, of security modules and of libvirt are skipped.
 */
static bool is_portable(const char *name)
{
        if (str_skip(name, "system."))
                return str_skip(name, "system.posix_acl_") != NULL;
        return !str_eq(name, "security.selinux") && !str_eq(name, "security.evm") && !str_skip(name, "btrfs.") &&
               !str_skip(name, "trusted.libvirt.") && !str_skip(name, "trusted.SGI_");
}

/* --- copying the extended attributes of a directory tree */

static int copy_to_entry(Call *c, Attributes *a, int from_dir, int to_dir, const char *entry)
{
        char from[NAME_MAX + 32], to[NAME_MAX + 32];
        int r;

        (void) snprintf(from, sizeof(from), "/proc/self/fd/%d/%s", from_dir, entry);
        (void) snprintf(to, sizeof(to), "/proc/self/fd/%d/%s", to_dir, entry);
        r = list_names(a, from);
        if (r < 0)
                return error_set(c->err, r, "can't read the attributes of '%s': %s", entry, strerror(-r));
        EACH_NAME(name, a)
        {
                ssize_t n;

                if (!is_portable(name))
                        continue;
                n = lgetxattr(from, name, a->value, sizeof(a->value));
                if (n >= 0 && lgetxattr(to, name, a->other, sizeof(a->other)) == n &&
                    memcmp(a->value, a->other, (size_t) n) == 0)
                        continue;
                if (n < 0 || lsetxattr(to, name, a->value, (size_t) n, 0) < 0)
                        return error_set(c->err, -EOPNOTSUPP,
                                         MSG(CANNOT_COPY_ATTRIBUTE,
                                             "can't copy attribute %s of '%s' (%m): choose a storage that can keep it"),
                                         name, entry);
        }
        return 0;
}

/* Copies the attributes of a directory tree. Sockets and other file systems are left out, as by tar. */
static int copy_to_directory(Call *c, Attributes *a, int from_parent, const char *from, int to_parent, const char *to,
                             dev_t device)
{
        const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
        AUTO(closep) int source = openat(from_parent, from, flags), target = openat(to_parent, to, flags);
        AUTO(closedirp) DIR *dir = source >= 0 && target >= 0 ? fdopendir(source) : NULL;
        const struct storaged_host *host = c->target->host;
        const struct dirent *e;
        int r = 0;

        if (!dir)
                return error_set(c->err, -errno,
                                 MSG(CANNOT_OPEN_DIRECTORY_COPY, "can't open directory '%s' or its copy: %m"), from);
        (void) TAKE_FD(source);
        if (host->progress(host->handle, 0, 0) != 0)
                return error_set(c->err, -ECANCELED,
                                 MSG(COPYING_ATTRIBUTES_STOPPED, "copying the attributes was stopped"));
        while ((errno = 0, e = readdir(dir))) {
                struct stat st;

                if (str_eq(e->d_name, ".."))
                        continue;
                if (fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
                        break;
                if (S_ISDIR(st.st_mode) && !str_eq(e->d_name, "."))
                        TRY(st.st_dev == device
                                    ? copy_to_directory(c, a, dirfd(dir), e->d_name, target, e->d_name, device)
                                    : 0);
                else if (!S_ISSOCK(st.st_mode))
                        TRY(copy_to_entry(c, a, dirfd(dir), target, e->d_name));
        }
        return errno != 0 ? error_set(c->err, -errno, MSG(CANNOT_READ_DIRECTORY, "can't read directory '%s': %m"), from)
                          : r;
}

static int flush_tree(Call *c, const char *path)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        return fd < 0 || syncfs(fd) < 0 ? error_set(c->err, -errno, MSG(CANNOT_FLUSH, "can't flush %s: %m"), path) : 0;
}

/* --- copying the owner, mode and extended attributes of a single file */

static void report(Call *c, const char *what)
{
        jsonw_string(c->reply, what);
}

static void copy_xattrs(Call *c, Attributes *a, const char *from, int to)
{
        if (list_names(a, from) < 0)
                report(c, "extended attributes");
        EACH_NAME(name, a)
        {
                ssize_t n;

                /*
                 * Skip file capabilities: like set-user-ID, they would make a privileged program that more users can
                 * reach.
                 */
                if (!is_portable(name) || str_eq(name, "security.capability"))
                        continue;
                n = lgetxattr(from, name, a->value, sizeof(a->value));
                if (n < 0 || fsetxattr(to, name, a->value, (size_t) n, 0) < 0)
                        report(c, json_is_utf8(name, strlen(name)) ? name : "an extended attribute");
        }
}

static void read_libvirt_owner(const char *path, struct stat *st)
{
        char text[32] = "", *end;
        unsigned long uid;

        if (lgetxattr(path, LIBVIRT_OWNER, text, sizeof(text) - 1) <= 0)
                return;
        uid = strtoul(text, &end, 10); /* the format is +UID:+GID */
        if (*end != ':')
                return;
        st->st_uid = (uid_t) uid;
        st->st_gid = (gid_t) strtoul(end + 1, NULL, 10);
}

static int copy_to_file(Call *c, Attributes *a, const char *from, struct stat source, const char *to, uint32_t content)
{
        AUTO(closep) int fd = open(to, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        struct stat st;

        if (fd < 0 || fstat(fd, &st) < 0)
                return error_set(c->err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), to);
        if (!S_ISREG(st.st_mode))
                return 0; /* udev sets the owner and mode of devices */
        read_libvirt_owner(from, &source);
        copy_xattrs(c, a, from, fd);
        /*
         * Ignore the return value, and check the file afterwards: some shares report success without making the change.
         */
        (void) fchmod(fd, source.st_mode & ACCESSPERMS);
        if (!(content & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)))
                (void) futimens(fd, (const struct timespec[]) { source.st_atim, source.st_mtim });
        if (fchown(fd, source.st_uid, source.st_gid) < 0 && errno == EDQUOT)
                return error_set(c->err, -errno, MSG(CANNOT_GIVE_USER, "can't give %s to user %u: %m"), to,
                                 source.st_uid);
        if (fsync(fd) < 0 || fstat(fd, &st) < 0)
                return error_set(c->err, -errno, MSG(CANNOT_STORE_ATTRIBUTES, "can't store the attributes of %s: %m"),
                                 to);
        if (content == STORAGED_CONTENT_SNIPPETS && (source.st_mode & ~st.st_mode & S_IXUSR))
                return error_set(c->err, -EOPNOTSUPP,
                                 MSG(CANNOT_MADE_EXECUTABLE, "%s can't be made executable: choose another storage"),
                                 to);
        if ((st.st_mode ^ source.st_mode) & ACCESSPERMS)
                report(c, "mode");
        if (st.st_uid != source.st_uid || st.st_gid != source.st_gid)
                report(c, "owner");
        return 0;
}

/* Copies a backup's log, unless the target exists: archives of one backup in several formats share their log. */
static int copy_log(Call *c, const char *from_archive, const char *to_archive)
{
        AUTO(closep) int in = -EBADF, out = -EBADF;
        char from[PATH_MAX], to[PATH_MAX];
        struct stat st;
        ssize_t n = 0;

        if (backup_name_log(from_archive, from, sizeof(from)) < 0 || backup_name_log(to_archive, to, sizeof(to)) < 0)
                return 0;
        in = open(from, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (in < 0 || fstat(in, &st) < 0)
                return errno == ENOENT || errno == ELOOP
                               ? 0
                               : error_set(c->err, -errno, MSG(CANNOT_READ, "can't read %s: %m"), from);
        if (!S_ISREG(st.st_mode))
                return 0;
        out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, st.st_mode & DEFFILEMODE);
        while (out >= 0 && (n = sendfile(out, in, NULL, 1u << 20)) > 0)
                ;
        if (out < 0 ? errno != EEXIST : n < 0 || fsync(out) < 0)
                return error_set(c->err, -errno, MSG(CANNOT_COPY, "can't copy %s to %s: %m"), from, to);
        return 0;
}

static int copy_to_tree(Call *c, Attributes *a, const char *from, const char *to, dev_t device)
{
        TRY(copy_to_directory(c, a, AT_FDCWD, from, AT_FDCWD, to, device));
        return flush_tree(c, to);
}

int call_copy_backup_attributes(Call *c, const char *from, const char *to)
{
        AUTO(freep) Attributes *a = xcalloc(1, sizeof(*a));
        struct stat st;

        if (stat(from, &st) < 0)
                return error_set(c->err, -errno, MSG(CANNOT_READ_ATTRIBUTES, "can't read the attributes of %s: %m"),
                                 from);
        return copy_to_file(c, a, from, st, to, STORAGED_CONTENT_BACKUP);
}

int call_copy_attributes(Call *c)
{
        AUTO(freep) Attributes *a = xcalloc(1, sizeof(*a));
        const char *from = NULL, *to = NULL;
        struct storaged_volname vol;
        struct stat st;
        int r = 0;

        TRY(call_volume(c, &vol));
        TRY(args_absolute_path(c->args, "from", &from, c->err));
        TRY(args_absolute_path(c->args, "to", &to, c->err));
        if (stat(from, &st) < 0)
                return error_set(c->err, -errno, MSG(CANNOT_READ_ATTRIBUTES, "can't read the attributes of %s: %m"),
                                 from);
        jsonw_array_begin(c->reply);
        if (S_ISDIR(st.st_mode))
                r = copy_to_tree(c, a, from, to, st.st_dev);
        else if (S_ISREG(st.st_mode))
                r = copy_to_file(c, a, from, st, to, vol.content);
        if (r >= 0 && vol.content == STORAGED_CONTENT_BACKUP)
                r = copy_log(c, from, to);
        jsonw_array_end(c->reply);
        return r;
}
