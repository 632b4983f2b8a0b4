/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the files that other processes have open. Files are compared by inode, because QEMU may have opened them under
 * a name that they no longer have.
 */
#include "common/open-files.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/message.h"
#include "base/procfs.h"

#define GROWTH 1024

struct OpenInode {
        uint64_t dev, inode; /* for a block device: its device number and 0 */
        bool is_written;
};

/* Identifies a file or block device from the kernel's cache only, because the file may be on a dead NFS server. */
static bool identify(int dir, const char *name, OpenInode *ret)
{
        struct statx st;

        if (statx(dir, name, AT_STATX_DONT_SYNC | AT_EMPTY_PATH, STATX_TYPE | STATX_INO, &st) < 0)
                return false;
        *ret = S_ISBLK(st.stx_mode) ? (OpenInode) { makedev(st.stx_rdev_major, st.stx_rdev_minor) }
                                    : (OpenInode) { makedev(st.stx_dev_major, st.stx_dev_minor), st.stx_ino };
        return S_ISBLK(st.stx_mode) || S_ISREG(st.stx_mode);
}

static int add_file(void *userdata, const OpenFile *file)
{
        OpenFiles *o = userdata;
        OpenInode f;

        if (!identify(AT_FDCWD, file->link, &f) || file->pid == getpid())
                return 0;
        if (o->n % GROWTH == 0) {
                OpenInode *more = reallocarray(o->files, o->n + GROWTH, sizeof(*more));

                if (!more)
                        return -ENOMEM;
                o->files = more;
        }
        f.is_written = open_file_is_written(file);
        o->files[o->n++] = f;
        return 0;
}

void open_files_deinit(OpenFiles *o)
{
        free(o->files);
        *o = (OpenFiles) { 0 };
}

int open_files_read(OpenFiles *ret, struct storaged_error *err)
{
        AUTO(open_files_deinit) OpenFiles o = { 0 };
        int r = procfs_each_file(add_file, &o);

        if (r < 0)
                return error_set(
                        err, r,
                        MSG(CANNOT_READ_OPEN_FILES_PROCESSES, "can't read the open files of processes in /proc: %s"),
                        strerror(-r));
        *ret = o;
        o.files = NULL;
        return 0;
}

bool open_files_has_disk(const OpenFiles *o, const char *path)
{
        AUTO(globfree) glob_t found = { 0 };
        char pattern[PATH_MAX];
        OpenInode f;

        (void) snprintf(pattern, sizeof(pattern), "%s{,%s[0-9]*}", path,
                        isdigit((unsigned char) path[strlen(path) - 1]) ? "p" : "");
        if (glob(pattern, GLOB_BRACE, NULL, &found) == GLOB_NOSPACE)
                return true;
        for (size_t k = 0; k < found.gl_pathc; k++) {
                if (!identify(AT_FDCWD, found.gl_pathv[k], &f))
                        continue;
                for (size_t i = 0; i < o->n; i++)
                        if (o->files[i].dev == f.dev && o->files[i].inode == f.inode)
                                return true;
        }
        return false;
}

int open_files_query(const OpenFiles *o, const char *path, struct storaged_error *err)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        int state = HOLDER_NONE;
        OpenInode f;

        if (fd < 0)
                return errno == ENOENT
                               ? HOLDER_NONE
                               : error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %s"), path, strerror(errno));
        if (!identify(fd, "", &f))
                return error_set(err, -EINVAL,
                                 MSG(NEITHER_FILE_NOR_BLOCK_DEVICE, "%s is neither a file nor a block device"), path);
        for (size_t i = 0; i < o->n && state != HOLDER_WRITER; i++)
                if (o->files[i].dev == f.dev && o->files[i].inode == f.inode)
                        state = o->files[i].is_written ? HOLDER_WRITER : HOLDER_READER;
        if (state != HOLDER_NONE && fdatasync(fd) < 0)
                return error_set(err, -errno, MSG(CANNOT_FLUSH, "can't flush %s: %s"), path, strerror(errno));
        return state;
}
