/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/lun-test/permit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/message.h"

static char *get_path(const struct storaged_host *host, const char *test, const char *suffix)
{
        return xasprintf("%s/run/storaged/lun-test/%s%s", host->root, test, suffix);
}

static int fail(const char *path, STORAGED_ERR)
{
        return error_set(err, -errno, "%s: %s", path, strerror(errno));
}

int permit_grant(const struct storaged_host *host, const char *test, STORAGED_ERR)
{
        AUTO(freep) char *directory = get_path(host, "", ""), *path = get_path(host, test, "");
        AUTO(closep) int fd = -EBADF;

        if (mkdir(directory, 0700) < 0 && errno != EEXIST)
                return fail(directory, err);
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        return fd < 0 ? fail(path, err) : 0;
}

/* The file is renamed first and removed last, so that a repetition after a crash waits for the workers, too. */
int permit_revoke(const struct storaged_host *host, const char *test, WriteTally *ret, STORAGED_ERR)
{
        AUTO(freep) char *valid = get_path(host, test, "");
        AUTO(permit_close) Permit revoked = { get_path(host, test, ".revoked"), -EBADF };

        *ret = (WriteTally) { 0 };
        if (rename(valid, revoked.path) < 0 && errno != ENOENT)
                return fail(valid, err);
        revoked.fd = open(revoked.path, O_RDWR | O_CLOEXEC);
        if (revoked.fd < 0)
                return errno == ENOENT ? 0 : fail(revoked.path, err);
        if (flock(revoked.fd, LOCK_EX) < 0)
                return fail(revoked.path, err);
        *ret = permit_read_tally(&revoked);
        return unlink(revoked.path) < 0 && errno != ENOENT ? fail(revoked.path, err) : 0;
}

int permit_open(Permit *p, const struct storaged_host *host, const char *test, STORAGED_ERR)
{
        p->path = get_path(host, test, "");
        p->fd = open(p->path, O_RDWR | O_CLOEXEC);
        if (p->fd < 0 && errno != ENOENT)
                return fail(p->path, err);
        if (p->fd >= 0 && flock(p->fd, LOCK_SH) < 0)
                return fail(p->path, err);
        if (p->fd < 0 || !permit_is_valid(p))
                return error_set(err, -ENOKEY,
                                 MSG(LUN_TEST_ENDED_HERE, "the test has ended on this node, or the node has rebooted"));
        return 0;
}

void permit_close(Permit *p)
{
        closep(&p->fd);
        free(p->path);
        *p = PERMIT_INIT;
}

bool permit_is_valid(const Permit *p)
{
        struct stat named, opened;

        return stat(p->path, &named) == 0 && fstat(p->fd, &opened) == 0 && named.st_ino == opened.st_ino;
}

WriteTally permit_read_tally(const Permit *p)
{
        WriteTally tally;

        if (pread(p->fd, &tally, sizeof(tally), 0) != sizeof(tally))
                return (WriteTally) { 0 };
        return tally;
}

int permit_write_tally(const Permit *p, const WriteTally *tally, STORAGED_ERR)
{
        return pwrite(p->fd, tally, sizeof(*tally), 0) < 0 ? fail(p->path, err) : 0;
}
