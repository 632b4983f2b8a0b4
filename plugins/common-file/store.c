/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides the helpers that every part of the file store uses: fault injection points, error messages, paths, and the
 * names of temporary files. This file depends on none of the other parts.
 */
#include "common-file/store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#include "base/str.h"
#include "base/try.h"
#include "common/qemu-img.h"

#define NEW_IMAGE_BYTES (1u << 20)
#define TMP_PREFIX ".storaged-"
#define TMP_NAME_PART 64 /* how much of the final name a temporary name includes, to stay below 255 bytes */

int store_may_commit(FileStore *fs, struct storaged_error *err)
{
        return fs->host->may_commit(fs->host->handle, err);
}

int store_fault(FileStore *fs, const char *point, struct storaged_error *err)
{
        char name[96];
        int r;

        (void) snprintf(name, sizeof(name), "%s.%s", fs->kind->type, point);
        r = fs->host->fault(fs->host->handle, name);
        return r < 0 ? error_set(err, r, "fault point %s: %s", name, strerror(-r)) : 0;
}

int store_fail(FileStore *fs, struct storaged_error *err, int r, const char *action, const char *rel)
{
        TreeSpace space;

        if (r == -ENOSPC && fs->control && fs->control->ops->space(fs->control, &space) == 0)
                return error_set(err, r,
                                 "%s storage \"%s\": cannot %s %s%s%s: " MSG(
                                         NO_SPACE_LEFT,
                                         "no space left: %llu of %llu bytes are free while the unfinished file exists"),
                                 fs->kind->type, fs->storage, action, fs->path, *rel ? "/" : "", rel,
                                 (unsigned long long) space.avail_bytes, (unsigned long long) space.total_bytes);
        return error_set(err, r, "%s storage \"%s\": cannot %s %s%s%s: %s%s", fs->kind->type, fs->storage, action,
                         fs->path, *rel ? "/" : "", rel,
                         r == -ELOOP ? MSG(PATH_CONTAINS_SYMBOLIC_LINK,
                                           "the path contains a symbolic link, which is not followed")
                                     : strerror(-r),
                         (r == -EACCES || r == -EPERM) && fs->kind->if_denied ? fs->kind->if_denied : "");
}

int store_fail_volume(FileStore *fs, struct storaged_error *err, int r, const char *action, STORAGED_VOL,
                      const char *rel)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (r != -ENOENT)
                return store_fail(fs, err, r, action, rel);
        /* GlusterFS reports some of the files on a brick that is down as missing. */
        if (fs->kind->check_parts && fs->kind->check_parts(fs, &why) < 0)
                return error_set(err, -ENOTCONN, "%s storage \"%s\": cannot %s %s/%s: %s", fs->kind->type, fs->storage,
                                 action, fs->path, rel, why.text);
        return error_set(err, r,
                         PUBLIC_MSG(VOLUME_NOT_FOUND, "%s storage \"%s\" has no volume \"%s\"", type, storage, value),
                         fs->kind->type, fs->storage, vol->volname);
}

/*
 * Returns true if the storage has no space for a new image. NFS reports a failed write late, so qemu-img only says that
 * the image is invalid when it reads it back.
 */
static bool is_full(FileStore *fs)
{
        TreeSpace space;

        return fs->control && fs->control->ops->space(fs->control, &space) == 0 && space.avail_bytes < NEW_IMAGE_BYTES;
}

int store_qemu_img(FileStore *fs, const char *const *argv, const char *action, const char *rel,
                   struct storaged_error *err)
{
        int r;

        TRY(store_check_locks(fs, err));
        r = qemu_img_run(&(ImageDir) { fs->host, fs->kind->type, fs->storage, fs->path }, argv, action, rel, err);
        if (r == -EIO && strcmp(argv[1], "create") == 0 && is_full(fs))
                r = -ENOSPC;
        if (r == -ENOSPC)
                return store_fail(fs, err, -ENOSPC, action, rel);
        return r;
}

int store_explain(void *file, int code, bool is_write, uint64_t offset, struct storaged_error *err)
{
        const StoreFile *f = file;

        (void) offset;
        return store_fail(f->fs, err, code, is_write ? "write" : "read", f->rel);
}

int store_absolute(const FileStore *fs, const char *rel, char ret[static TREE_PATH_MAX], struct storaged_error *err)
{
        int n = snprintf(ret, TREE_PATH_MAX, "%s/%s", fs->path[1] ? fs->path : "", rel);

        return n < 0 || n >= TREE_PATH_MAX
                       ? error_set(err, -ENAMETOOLONG, MSG(PATH_TOO_LONG, "path of %s is too long"), rel)
                       : 0;
} /* --- naming temporary files, and checking whether their creator still runs */

/* Reads the start time of a process, in clock ticks since boot. Returns -ESRCH if there is no such process. */
static int process_start(const char *pid, uint64_t *ret)
{
        char path[64], buf[1024];
        AUTO(closep) int fd = -EBADF;
        const char *p;
        ssize_t n;

        (void) snprintf(path, sizeof(path), "/proc/%s/stat", pid);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0)
                return errno == ENOENT ? -ESRCH : -errno;
        n = read(fd, buf, sizeof(buf) - 1);
        if (n <= 0)
                return n < 0 ? -errno : -ESRCH;
        buf[n] = '\0';
        /* The process name may contain blanks and ')'. Field 3 follows the name, and the start time is field 22. */
        p = strrchr(buf, ')');
        if (!p)
                return -EPROTO;
        if (p[1] == ' ' && (p[2] == 'Z' || p[2] == 'X'))
                return -ESRCH; /* the process is dead, but not reaped yet */
        for (int field = 2; p && field < 22; field++)
                p = strchr(p + 1, ' ');
        if (!p || sscanf(p, "%" SCNu64, ret) != 1)
                return -EPROTO;
        return 0;
}

/* The state for naming temporary files. It is per process, so that a restarted storage never repeats a name. */
static struct {
        pid_t pid;
        uint64_t start;
        unsigned n_temporaries;
} process;

int store_tmp_init(FileStore *fs)
{
        pid_t pid = getpid();
        int n;

        if (pid != process.pid)
                TRY(process_start("self", &process.start));
        process.pid = pid;
        n = snprintf(fs->tmp_prefix, sizeof(fs->tmp_prefix), "%s%s~%ld-%" PRIu64 "-", TMP_PREFIX, fs->host->node,
                     (long) pid, process.start);
        return n < 0 || (size_t) n >= sizeof(fs->tmp_prefix) ? -ENAMETOOLONG : 0;
}

int store_tmp_name(FileStore *fs, const char *rel, char ret[static TREE_PATH_MAX], struct storaged_error *err)
{
        const char *slash = strrchr(rel, '/');
        int n_dir = slash ? (int) (slash - rel + 1) : 0;
        int n = snprintf(ret, TREE_PATH_MAX, "%.*s%s%u-%.*s", n_dir, rel, fs->tmp_prefix, process.n_temporaries++,
                         TMP_NAME_PART, rel + n_dir);

        return n < 0 || n >= TREE_PATH_MAX
                       ? error_set(err, -ENAMETOOLONG, MSG(PATH_TOO_LONG, "path of %s is too long"), rel)
                       : 0;
}

/* Returns true if the local process that created a temporary file is still running, or if that is unknown. */
static bool is_maker_alive(const char *name_after_node)
{
        char pid[16];
        uint64_t start, now;
        int r;

        if (sscanf(name_after_node, "%15[0-9]-%" SCNu64 "-", pid, &start) != 2)
                return true;
        r = process_start(pid, &now);
        return r == 0 ? now == start : r != -ESRCH;
}

bool store_is_tmp(const char *name)
{
        return str_skip(name, TMP_PREFIX);
}

bool store_tmp_is_left(const FileStore *fs, const char *name, bool *ret_is_ours)
{
        const char *node = str_skip(name, TMP_PREFIX), *maker = node ? str_skip(node, fs->host->node) : NULL;
        bool is_ours = maker && *maker == '~';

        if (!node || (is_ours && is_maker_alive(maker + 1)))
                return false;
        *ret_is_ours = is_ours;
        return true;
}
