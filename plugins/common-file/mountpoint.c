/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mounts with libmount. A mount of a dead server blocks every process that accesses it, so this code never does: it
 * reads the kernel's mount table and compares paths as text. If libmount runs a mount program, its stderr becomes the
 * error message.
 *
 * If mount_make() fails, it leaves no mount and no new directory.
 */
#include "common-file/mountpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/message.h"
#include "base/str.h"

#include <libmount/libmount.h>

/* --- what is mounted */

static void unref_tablep(struct libmnt_table **t)
{
        mnt_unref_table(*t);
}

static void free_contextp(struct libmnt_context **c)
{
        mnt_free_context(*c);
}

void mount_info_deinit(MountInfo *m)
{
        free(m->type);
        free(m->source);
        free(m->options);
        *m = (MountInfo) { 0 };
}

/* `path` as the kernel shows it: with the links in its parent resolved. The last component is not accessed. */
static char *canonical(const char *path)
{
        AUTO(freep) char *parent = strdup(path);
        AUTO(freep) char *real = NULL;
        char *slash = parent ? strrchr(parent, '/') : NULL;
        char *text = NULL;

        if (!slash)
                return parent ? strdup(path) : NULL;
        *slash = '\0';
        real = realpath(parent[0] ? parent : "/", NULL);
        if (!real)
                return strdup(path);
        (void) str_printf(&text, "%s/%s", strcmp(real, "/") == 0 ? "" : real, slash + 1);
        return text;
}

static int take_info(struct libmnt_fs *fs, MountInfo *ret)
{
        const char *type = mnt_fs_get_fstype(fs), *source = mnt_fs_get_source(fs), *options = mnt_fs_get_options(fs);
        MountInfo m = { .id = mnt_fs_get_id(fs) };
        char *value = NULL;
        size_t n = 0;

        m.type = strdup(type ? type : "?");
        m.source = strdup(source ? source : "none");
        m.options = strdup(options ? options : "");
        if (!m.type || !m.source || !m.options) {
                mount_info_deinit(&m);
                return -ENOMEM;
        }
        if (mnt_fs_get_option(fs, "addr", &value, &n) == 0 && value && n < sizeof(m.addr))
                memcpy(m.addr, value, n);
        *ret = m;
        return 1;
}

int mount_find(const char *table, const char *path, MountInfo *ret, STORAGED_ERR)
{
        AUTO(unref_tablep) struct libmnt_table *t = mnt_new_table();
        AUTO(freep) char *where = canonical(path);
        struct libmnt_fs *fs;
        int r;

        if (!t || !where)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = mnt_table_parse_file(t, table);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_MOUNT_TABLE, "cannot read the mount table %s: %s"), table,
                                 strerror(-r));
        /*
         * Backwards, as the last mount on a directory is the visible one. Without a cache, which would access the
         * directories.
         */
        fs = mnt_table_find_target(t, where, MNT_ITER_BACKWARD);
        if (!fs)
                return 0;
        r = take_info(fs, ret);
        return r < 0 ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
}

/* Whether a line of the file holds the word, between blanks, slashes, dots or the line's ends. */
bool mount_file_has_word(const char *path, const char *word)
{
        AUTO(fclosep) FILE *f = fopen(path, "re");
        AUTO(freep) char *line = NULL;
        size_t size = 0, n = strlen(word);

        while (f && getline(&line, &size, f) > 0)
                for (const char *p = line; (p = strstr(p, word)); p += n)
                        if ((p == line || strchr(" \t/", p[-1])) && (!p[n] || strchr(" \t\n:.", p[n])))
                                return true;
        return false;
}

void mount_modules_dir(char *ret, size_t size)
{
        struct utsname u;

        (void) snprintf(ret, size, "/lib/modules/%s", uname(&u) == 0 ? u.release : "-");
}

/* --- mounting */

/* Creates the missing directories of `path`; *ret_first: length of the first one created, or 0. */
static int make_directories(const char *path, size_t *ret_first)
{
        AUTO(freep) char *copy = strdup(path);

        if (!copy)
                return -ENOMEM;
        for (char *p = copy; p;) {
                p = strchr(p + 1, '/');
                if (p)
                        *p = '\0';
                if (mkdir(copy, 0755) == 0)
                        *ret_first = *ret_first ? *ret_first : strlen(copy);
                else if (errno != EEXIST)
                        return -errno;
                if (p)
                        *p = '/';
        }
        return 0;
}

/* Removes what make_directories() created, if it is empty. */
static void remove_directories(const char *path, size_t first)
{
        AUTO(freep) char *copy = strdup(path);

        while (copy && first && strlen(copy) >= first) {
                char *slash = strrchr(copy, '/');

                if ((rmdir(copy) < 0 && errno != ENOENT) || !slash || slash == copy)
                        return;
                *slash = '\0';
        }
}

/* Redirects stderr to a file in memory; *ret_saved is the old stderr. */
static int capture_stderr(int *ret_saved)
{
        AUTO(closep) int memory = memfd_create("mount-stderr", MFD_CLOEXEC);
        AUTO(closep) int saved = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);

        if (memory < 0 || saved < 0 || dup2(memory, STDERR_FILENO) < 0)
                return -errno;
        *ret_saved = TAKE_FD(saved);
        return TAKE_FD(memory);
}

/* Restores stderr and returns what was written meanwhile, as one line: mount.nfs puts its advice below the cause. */
static void release_stderr(int memory, int saved, char *ret, size_t size)
{
        ssize_t n = 0;

        ret[0] = '\0';
        if (memory < 0)
                return;
        n = pread(memory, ret, size - 1, 0);
        (void) dup2(saved, STDERR_FILENO);
        (void) close(saved);
        (void) close(memory);
        while (n > 0 && (ret[n - 1] == '\n' || ret[n - 1] == ' '))
                n--;
        ret[n > 0 ? n : 0] = '\0';
        for (char *p = ret; (p = strchr(p, '\n'));)
                *p = ' ';
}

static int context_error(struct libmnt_context *c, int r, const char *said, STORAGED_ERR)
{
        char text[256] = "";
        int status = mnt_context_get_excode(c, r, text, sizeof(text));

        if (mnt_context_helper_executed(c))
                r = -EIO;
        else if (mnt_context_get_syscall_errno(c))
                r = -mnt_context_get_syscall_errno(c);
        else if (r >= 0)
                r = -EIO;
        if (strstr(said, " is busy"))
                r = -EBUSY;
        return error_set(err, r, "%s", said[0] ? said : text[0] ? text : strerror(status ? EIO : -r));
}

static int run_context(struct libmnt_context *c, int (*call)(struct libmnt_context *), STORAGED_ERR)
{
        int memory, saved = -1, r;
        char said[512];

        memory = capture_stderr(&saved);
        r = call(c);
        release_stderr(memory, saved, said, sizeof(said));
        /* After a helper such as mount.nfs, libmount's own status only says that it ran. */
        if (r == 0 &&
            (mnt_context_helper_executed(c) ? mnt_context_get_helper_status(c) == 0 : mnt_context_get_status(c) == 1))
                return 0;
        return context_error(c, r, said, err);
}

int mount_with_libmount(const char *path, const MountPlan *plan, const char *type, const char *options, STORAGED_ERR)
{
        AUTO(free_contextp) struct libmnt_context *c = mnt_new_context();

        if (!c)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        (void) mnt_context_disable_canonicalize(c, 1);
        (void) mnt_context_disable_mtab(c, 1);
        (void) mnt_context_disable_helpers(c, !plan->has_helper);
        if (mnt_context_set_fstype(c, type) < 0 || mnt_context_set_source(c, plan->source) < 0 ||
            mnt_context_set_target(c, path) < 0 || mnt_context_set_options(c, options) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return run_context(c, mnt_context_mount, err);
}
int mount_make(const char *path, const MountPlan *plan, bool may_create, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        size_t first_made = 0;
        struct stat st;
        int r;

        r = mount_find(MOUNT_TABLE, path, &m, err);
        if (r != 0)
                return r < 0 ? r
                             : error_set(err, -EEXIST, MSG(ALREADY_MOUNTED, "'%s' is already mounted on '%s'"),
                                         m.source, path);
        if (lstat(path, &st) < 0) {
                if (errno != ENOENT || !may_create)
                        return error_set_param(
                                err, -errno, "path", MSG(CANNOT_MOUNT, "cannot mount on '%s': %s%s"), path,
                                strerror(errno),
                                errno == ENOENT ? " (create-base-path is off): create the directory first" : "");
                r = make_directories(path, &first_made);
                if (r < 0) {
                        remove_directories(path, first_made);
                        return error_set_param(err, r, "path",
                                               MSG(CANNOT_CREATE_MOUNT_POINT, "cannot create the mount point '%s': %s"),
                                               path, strerror(-r));
                }
        } else if (!S_ISDIR(st.st_mode)) {
                return error_set_param(err, -ENOTDIR, "path",
                                       MSG(CANNOT_MOUNT_NOT_DIRECTORY, "cannot mount on '%s': it is not a directory"),
                                       path);
        }
        r = plan->mount(plan, path, &why);
        if (r == 0) {
                /* With the option "bg", mount.nfs returns before anything is mounted. */
                r = mount_find(MOUNT_TABLE, path, &m, err);
                if (r == 1)
                        return 0;
                r = error_set(&why, -EIO,
                              MSG(MOUNT_PROGRAM_REPORTED_SUCCESS,
                                  "the mount program reported success, but nothing is mounted"));
        }
        remove_directories(path, first_made);
        return error_set(err, r, PUBLIC_MSG(MOUNT_FAILED, "cannot mount '%s' on '%s': %s", value, path, reason),
                         plan->source, path, why.text);
}

int mount_end(const char *path, STORAGED_ERR)
{
        AUTO(free_contextp) struct libmnt_context *c = mnt_new_context();
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (!c)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        (void) mnt_context_disable_canonicalize(c, 1);
        if (mnt_context_set_target(c, path) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = run_context(c, mnt_context_umount, &why);
        if (r == -EBUSY)
                return error_set(err, r,
                                 MSG(CANNOT_UNMOUNT_IN_USE, "cannot unmount '%s': it is in use; end the processes that "
                                                            "`fuser -vm %s` lists, then unmount it"),
                                 path, path);
        return r < 0 ? error_set(err, r, MSG(CANNOT_UNMOUNT, "cannot unmount '%s': %s"), path, why.text) : 0;
}

int mount_detach(const char *path, STORAGED_ERR)
{
        if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0 || errno == EINVAL)
                return 0;
        return error_set(err, -errno, MSG(CANNOT_DETACH_MOUNT, "cannot detach the mount from '%s': %s"), path,
                         strerror(errno));
}

/* --- options */

bool mount_has_option(const char *list, const char *option, size_t n)
{
        for (const char *p = list; *p; p += *p == ',') {
                size_t k = strcspn(p, ",");

                if (k == n && memcmp(p, option, n) == 0)
                        return true;
                p += k;
        }
        return false;
}

bool mount_is_read_only(const MountInfo *m)
{
        return mount_has_option(m->options, "ro", 2);
}
