/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file has no name while it is written (O_TMPFILE), so that even SIGKILL leaves nothing behind. On a file system
 * without that feature, such as NFS, it has a hidden temporary name instead.
 */
#include "cli/output-file.h"

#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"

static int choose_temporary_name(const char *path, char **ret)
{
        AUTO(freep) char *copy = xstrdup(path);
        uint64_t random;

        if (getentropy(&random, sizeof(random)) < 0)
                return -errno;
        *ret = xasprintf("%s/.pvesm-%016" PRIx64 ".partial", dirname(copy), random);
        return 0;
}

int output_file_open(OutputFile *f, const char *path, mode_t mode)
{
        AUTO(freep) char *copy = xstrdup(path), *temporary = NULL;

        f->path = xstrdup(path);
        f->fd = open(dirname(copy), O_WRONLY | O_TMPFILE | O_CLOEXEC, mode);
        if (f->fd >= 0)
                return 0;
        TRY(choose_temporary_name(path, &temporary));
        f->fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
        if (f->fd < 0)
                return -errno;
        f->temporary = TAKE(temporary);
        return 0;
}

/* Gives a file without a name its temporary one, because only a rename can replace another file. */
static int link_temporary(OutputFile *f)
{
        AUTO(freep) char *descriptor = xasprintf("/proc/self/fd/%d", f->fd), *temporary = NULL;

        TRY(choose_temporary_name(f->path, &temporary));
        if (linkat(AT_FDCWD, descriptor, AT_FDCWD, temporary, AT_SYMLINK_FOLLOW) < 0)
                return -errno;
        f->temporary = TAKE(temporary);
        return 0;
}

static int rename_without_replacing(const char *from, const char *to)
{
        AUTO(closep) int reserved = -EBADF;

        if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
                return 0;
        if (errno != EINVAL)
                return -errno;
        /* NFS and many FUSE file systems lack that flag. An empty file then reserves the name. */
        reserved = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, OUTPUT_FILE_MODE);
        if (reserved < 0)
                return -errno;
        closep(&reserved);
        return rename(from, to) < 0 ? -errno : 0;
}

int output_file_commit(OutputFile *f, enum output_file_rule rule)
{
        if (fsync(f->fd) < 0)
                return -errno;
        if (!f->temporary)
                TRY(link_temporary(f));
        /* SMB can't rename a file that is open. */
        if (close(TAKE_FD(f->fd)) < 0)
                return -errno;
        if (rule == OUTPUT_FILE_CREATE)
                TRY(rename_without_replacing(f->temporary, f->path));
        else if (rename(f->temporary, f->path) < 0)
                return -errno;
        free(TAKE(f->temporary));
        return fs_fsync_dir_of(f->path);
}

void output_file_deinit(OutputFile *f)
{
        closep(&f->fd);
        if (f->temporary)
                (void) unlink(f->temporary); /* the caller reports the failure that has led here */
        free(TAKE(f->temporary));
        free(TAKE(f->path));
}

static int write_and_commit(const char *path, const void *data, size_t len, mode_t mode, enum output_file_rule rule)
{
        AUTO(output_file_deinit) OutputFile f = OUTPUT_FILE_INIT;

        TRY(output_file_open(&f, path, mode));
        TRY(fs_write_all(f.fd, data, len));
        return output_file_commit(&f, rule);
}

int output_file_write(const char *path, const void *data, size_t len, mode_t mode, enum output_file_rule rule)
{
        sigset_t all, before;
        int r;

        (void) sigfillset(&all);
        (void) sigprocmask(SIG_BLOCK, &all, &before);
        r = write_and_commit(path, data, len, mode, rule);
        (void) sigprocmask(SIG_SETMASK, &before, NULL);
        return r;
}
