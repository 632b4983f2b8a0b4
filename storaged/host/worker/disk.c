/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Raw files and devices are accessed directly, bypassing the page cache where possible: a copy must not evict the data
 * of guests, and a check must read from the storage. qemu-nbd serves all other images; it exits with its connection.
 */
#include "host/worker/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/libnbd.h"
#include "base/str.h"

#define EXTENT_MAX (1ull << 30)
#define QEMU_LOCK_WRITER 101     /* QEMU and its tools lock this byte while they may write */
#define QEMU_LOCK_NO_WRITERS 201 /* QEMU does not open an image for writing while this byte is locked */

static int open_raw(Disk *d, bool is_writable, struct storaged_error *err)
{
        struct flock lock = { .l_type = F_RDLCK, .l_start = QEMU_LOCK_NO_WRITERS, .l_len = 1 };
        struct flock writer = { .l_type = F_WRLCK, .l_start = QEMU_LOCK_WRITER, .l_len = 1 };
        int flags = (is_writable ? O_RDWR : O_RDONLY) | O_CLOEXEC | (str_skip(d->path, "/dev/") ? 0 : O_NOFOLLOW);
        struct stat st;
        off_t end;

        d->fd = open(d->path, flags);
        if (d->fd < 0 || fstat(d->fd, &st) < 0 || (end = lseek(d->fd, 0, SEEK_END)) < 0)
                return error_set(err, -errno, "can't open %s: %m", d->path);
        d->size = (uint64_t) end;
        d->is_device = S_ISBLK(st.st_mode);
        /* Not every file system supports these two. */
        d->direct_fd = open(d->path, flags | O_DIRECT);
        if (d->is_shared)
                return 0;
        (void) fcntl(d->fd, F_OFD_SETLK, &lock);
        if (fcntl(d->fd, F_OFD_GETLK, &writer) == 0 && writer.l_type != F_UNLCK)
                return error_set(err, -EBUSY, "another process, such as qemu-nbd, has %s open for writing: stop it",
                                 d->path);
        return 0;
}

static void drop_cache(const char *path)
{
        AUTO(closep) int fd = path[0] == '/' ? open(path, O_RDONLY | O_CLOEXEC) : -EBADF;

        if (fd >= 0)
                (void) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

int disk_open(Disk *d, const char *path, const char *format, bool is_writable, struct storaged_error *err)
{
        const char *argv[] = { "qemu-nbd", "--format", format, is_writable ? "--discard=unmap" : "--read-only",
                               "--",       path,       NULL };
        int64_t size;
        int r;

        d->path = path;
        if (path[0] == '/' && str_eq(format, "raw"))
                return open_raw(d, is_writable, err);
        r = libnbd_load(err);
        if (r < 0)
                return r;
        drop_cache(path);
        d->handle = nbd.create();
        if (!d->handle || nbd.add_meta_context(d->handle, LIBNBD_CONTEXT_BASE_ALLOCATION) < 0 ||
            nbd.connect_systemd_socket_activation(d->handle, (char **) argv) < 0 ||
            (size = nbd.get_size(d->handle)) < 0)
                return error_set(err, -EIO,
                                 "qemu-nbd can't open %s (%s): are qemu-utils and qemu-block-extra installed?", path,
                                 nbd.get_error());
        d->size = (uint64_t) size;
        return 0;
}

void disk_close(Disk *d)
{
        if (d->handle) {
                (void) nbd.shutdown(d->handle, 0); /* if this fails, close() still ends the connection */
                nbd.close(d->handle);
        }
        closep(&d->fd);
        closep(&d->direct_fd);
        *d = (Disk) DISK_INIT;
}

static int nbd_result(int r)
{
        return r >= 0 ? 0 : nbd.get_errno() > 0 ? -nbd.get_errno() : -EIO;
}

static int transfer(const Disk *d, char *buf, size_t n, uint64_t offset, bool is_write)
{
        while (n > 0) {
                int fd = d->direct_fd >= 0 && (n | offset) % DISK_ALIGNMENT == 0 ? d->direct_fd : d->fd;
                ssize_t k = is_write ? pwrite(fd, buf, n, (off_t) offset) : pread(fd, buf, n, (off_t) offset);

                if (k < 0 && errno == EINTR)
                        continue;
                if (k <= 0)
                        return k < 0 ? -errno : -EIO;
                buf += k;
                n -= (size_t) k;
                offset += (uint64_t) k;
        }
        return 0;
}

int disk_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        return d->handle ? nbd_result(nbd.pread(d->handle, buf, n, offset, 0)) : transfer(d, buf, n, offset, false);
}

int disk_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        return d->handle ? nbd_result(nbd.pwrite(d->handle, buf, n, offset, 0))
                         : transfer(d, (char *) buf, n, offset, true);
}

int disk_zero(Disk *d, const void *zeroes, size_t n, uint64_t offset)
{
        const uint64_t range[] = { offset, n };

        if (d->handle)
                return nbd_result(nbd.zero(d->handle, n, offset, 0));
        return d->is_device && ioctl(d->fd, BLKZEROOUT, range) == 0 ? 0 : disk_write(d, zeroes, n, offset);
}

int disk_flush(Disk *d)
{
        if (d->handle)
                return nbd_result(nbd.flush(d->handle, 0));
        return fsync(d->fd) < 0 ? -errno : 0;
}

static int on_extents(void *userdata, const char *context, uint64_t offset, uint32_t *entries, size_t n, int *error)
{
        Disk *d = userdata;

        (void) context, (void) error;
        d->run_end = offset;
        d->is_run_hole = n >= 2 && (entries[1] & LIBNBD_STATE_ZERO);
        for (size_t i = 0; i + 1 < n && (bool) (entries[i + 1] & LIBNBD_STATE_ZERO) == d->is_run_hole; i += 2)
                d->run_end += entries[i];
        return 0;
}

/* If it can't be told, all the rest counts as data. */
static void find_run(Disk *d, uint64_t offset)
{
        uint64_t rest = d->size - offset;
        off_t next;

        d->run_end = d->size;
        d->is_run_hole = false;
        if (d->handle) {
                (void) nbd.block_status(d->handle, rest < EXTENT_MAX ? rest : EXTENT_MAX, offset,
                                        (nbd_extent_callback) { .callback = on_extents, .user_data = d },
                                        LIBNBD_CMD_FLAG_REQ_ONE);
        } else if (!d->is_device) {
                next = lseek(d->fd, (off_t) offset, SEEK_DATA);
                d->is_run_hole = next < 0 ? errno == ENXIO : (uint64_t) next > offset;
                if (!d->is_run_hole)
                        next = lseek(d->fd, (off_t) offset, SEEK_HOLE);
                if (next >= 0)
                        d->run_end = (uint64_t) next;
        }
}

bool disk_is_hole(Disk *d, size_t n, uint64_t offset)
{
        if (offset >= d->run_end)
                find_run(d, offset);
        return d->is_run_hole && offset + n <= d->run_end;
}
