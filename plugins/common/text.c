/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For configuration of other programs (lvmlocal.conf, multipath's drop-ins). They may start at any time, also after a
 * power failure, so a complete file, synced to disk, atomically replaces the old one.
 */
#include "common/text.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/str.h"

int text_read(const char *path, size_t max, char **ret)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        struct stat st;

        if (fd < 0 && errno == ENOENT) {
                *ret = NULL;
                return 0;
        }
        if (fd < 0 || fstat(fd, &st) < 0)
                return -errno;
        if (!S_ISREG(st.st_mode))
                return S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
        if ((uint64_t) st.st_size > max)
                return -EFBIG;
        text = malloc((size_t) st.st_size + 1);
        if (!text)
                return -ENOMEM;
        while (len < (size_t) st.st_size) {
                ssize_t n = read(fd, text + len, (size_t) st.st_size - len);

                if (n < 0 && errno == EINTR)
                        continue;
                if (n < 0)
                        return -errno;
                if (n == 0)
                        break; /* truncated meanwhile */
                len += (size_t) n;
        }
        text[len] = '\0';
        *ret = TAKE(text);
        return 0;
}

static int write_all(int fd, const char *text, bool is_public)
{
        size_t len = strlen(text);

        while (len > 0) {
                ssize_t n = write(fd, text, len);

                if (n < 0 && errno == EINTR)
                        continue; /* signals can interrupt writes on FUSE and NFS */
                if (n < 0)
                        return -errno;
                text += n;
                len -= (size_t) n;
        }
        return (is_public && fchmod(fd, 0644) < 0) || fsync(fd) < 0 ? -errno : 0;
}

/* Makes the rename survive a power failure. */
static int sync_directory(const char *path)
{
        AUTO(freep) char *dir = strdup(path);
        AUTO(closep) int fd = -EBADF;
        char *slash;

        if (!dir)
                return -ENOMEM;
        slash = strrchr(dir, '/');
        assert(slash); /* paths are absolute */
        slash[slash == dir] = '\0';
        fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || (fsync(fd) < 0 && errno != EINVAL && errno != ENOSYS)) /* not supported by every file system */
                return -errno;
        return 0;
}

static int replace(const char *path, const char *text, bool is_public)
{
        AUTO(freep) char *temporary = NULL;
        AUTO(closep) int fd = -EBADF;
        int r = str_printf(&temporary, "%s.XXXXXX", path);

        if (r < 0)
                return r;
        fd = mkostemp(temporary, O_CLOEXEC);
        if (fd < 0)
                return -errno;
        r = write_all(fd, text, is_public);
        if (r == 0 && rename(temporary, path) < 0)
                r = -errno;
        if (r < 0)
                (void) unlink(temporary); /* return the first error */
        return r;
}

int text_write(const char *path, const char *text)
{
        int r = text ? replace(path, text, true) : unlink(path) < 0 ? -errno : 0;

        if (!text && r == -ENOENT)
                return 0;
        return r < 0 ? r : sync_directory(path);
}

int text_write_private(const char *path, const char *text)
{
        int r = replace(path, text, false);

        return r < 0 ? r : sync_directory(path);
}
