/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Raw files and devices. A copy must not evict the data of guests, and a check must read from the storage, so they are
 * accessed with O_DIRECT. Where that is not possible, pages are written back and dropped as the copy advances.
 */
#include "base/message.h"
#include "base/try.h"
#include "host/worker/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/blockdev.h"
#include "base/str.h"

#define QEMU_LOCK_WRITER 101     /* QEMU and its tools lock this byte while they may write */
#define QEMU_LOCK_NO_WRITERS 201 /* QEMU does not open an image for writing while this byte is locked */
/*
 * Pages are dropped from the cache only this many bytes behind the copy, as other threads may still need the newer
 * ones.
 */
#define EVICT_LAG (16u << 20)

/* Reads or writes a range. Everything but an unaligned end bypasses the page cache. */
static int transfer(Disk *d, char *buf, size_t n, uint64_t offset, bool is_write)
{
        for (offset += d->base; n > 0;) {
                bool is_direct =
                        d->is_direct && n >= DISK_ALIGNMENT && (offset | (uintptr_t) buf) % DISK_ALIGNMENT == 0;
                size_t part = is_direct ? n - n % DISK_ALIGNMENT : n;
                int fd = is_direct ? d->direct_fd : d->fd;
                ssize_t k = is_write ? pwrite(fd, buf, part, (off_t) offset) : pread(fd, buf, part, (off_t) offset);

                if (k < 0 && errno == EINVAL && is_direct) { /* some file systems refuse O_DIRECT only at I/O */
                        d->is_direct = false;
                        continue;
                }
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

/*
 * Reads a range. In an exported file, the data begins at byte 8, which O_DIRECT can't read from. So it is read from an
 * aligned offset and moved in memory, which costs less than using the page cache.
 */
static int file_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        size_t shift = (d->base + offset) % DISK_ALIGNMENT, most = n - n % DISK_ALIGNMENT, done = 0;
        bool reads_shifted = shift > 0 && d->is_direct && most > 0 && (uintptr_t) buf % DISK_ALIGNMENT == 0;
        ssize_t k = reads_shifted ? pread(d->direct_fd, buf, most, (off_t) (d->base + offset - shift)) : 0;

        if (k < 0 && errno == EINVAL)
                d->is_direct = false;
        if (k > (ssize_t) shift) {
                done = (size_t) k - shift;
                memmove(buf, (char *) buf + shift, done);
        }
        return transfer(d, (char *) buf + done, n - done, offset + done, false);
}

/*
 * Writes a range. Buffered writes to a file take a mutex, because the kernel lets only one thread write at a time, and
 * the others would spin.
 */
static int file_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        int r;

        if (d->is_direct || d->is_device)
                return transfer(d, (char *) buf, n, offset, true);
        (void) pthread_mutex_lock(&d->write_mutex);
        r = transfer(d, (char *) buf, n, offset, true);
        (void) pthread_mutex_unlock(&d->write_mutex);
        return r;
}

static int file_zero(Disk *d, size_t n, uint64_t offset)
{
        return d->is_device && blockdev_zero(d->fd, d->base + offset, n, true) == 0 ? 0 : -EOPNOTSUPP;
}

static int file_flush(Disk *d)
{
        return fsync(d->fd) < 0 ? -errno : 0;
}

static bool is_fully_allocated(int fd, off_t at)
{
        struct stat st;

        return fstat(fd, &st) == 0 && st.st_size > at && st.st_blocks * 512 >= st.st_size;
}

static int file_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        off_t at = (off_t) (d->base + offset), next;
        struct stat st;

        /*
         * Don't search for holes in a device, or in a fully allocated file on tmpfs, where the search would examine
         * every page.
         */
        if (d->is_device || (d->is_in_memory && is_fully_allocated(d->fd, at)))
                return 0;
        next = lseek(d->fd, at, SEEK_DATA);
        /* If the file was truncated meanwhile, its missing end must not count as a hole, so that reading it fails. */
        if (next < 0 && errno == ENXIO)
                run->is_hole = fstat(d->fd, &st) == 0 && (uint64_t) st.st_size >= d->base + d->size;
        else if (next > at)
                run->is_hole = true;
        else if (next == at)
                next = lseek(d->fd, at, SEEK_HOLE);
        if (next > at)
                run->end = (uint64_t) next - d->base;
        return 0;
}

void disk_drop_cache(Disk *d, uint64_t n, uint64_t offset)
{
        if (d->fd >= 0 && !d->is_shared && !d->is_in_memory)
                (void) posix_fadvise(d->fd, (off_t) (d->base + offset), (off_t) n, POSIX_FADV_DONTNEED);
}

static int file_evict(Disk *d, uint64_t n, uint64_t offset, bool is_written)
{
        const unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;

        if (d->is_direct || d->is_in_memory)
                return 0;
        /* A write error must be returned here, because fsync() would not report it again. */
        if (is_written && sync_file_range(d->fd, (off_t) (d->base + offset), (off_t) n, flags) < 0) {
                if (errno != ENOSYS && errno != EINVAL)
                        return -errno;
        }
        if (offset > EVICT_LAG)
                disk_drop_cache(d, offset - EVICT_LAG, 0);
        return 0;
}

static void file_close(Disk *d)
{
        if (!d->is_direct || d->base % DISK_ALIGNMENT != 0)
                disk_drop_cache(d, 0, 0);
}

static long get_fs_type(int fd)
{
        struct statfs fs;

        return fstatfs(fd, &fs) == 0 ? (long) fs.f_type : 0;
}

/* Fills in the disk from d->fd. If d->fd is negative, reports errno as the failure to open the disk. */
static int describe(Disk *d, struct storaged_error *err)
{
        static const DiskOps ops = {
                file_read, file_write, file_zero, file_flush, file_find_run, file_evict, file_close
        };
        char again[32];
        struct stat st;
        uint64_t end;
        bool is_open = d->fd >= 0 && fstat(d->fd, &st) >= 0;

        if (!is_open || (S_ISBLK(st.st_mode) && ioctl(d->fd, BLKGETSIZE64, &end) < 0))
                return error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), d->name);
        d->ops = &ops;
        d->is_device = S_ISBLK(st.st_mode);
        d->is_file = S_ISREG(st.st_mode);
        if (!d->is_device)
                end = (uint64_t) st.st_size;
        d->size = end > d->base ? end - d->base : 0;
        d->is_in_memory = d->is_file && get_fs_type(d->fd) == TMPFS_MAGIC;
        (void) snprintf(again, sizeof(again), "/proc/self/fd/%d", d->fd);
        if (!d->is_in_memory && (d->base % DISK_ALIGNMENT == 0 || (fcntl(d->fd, F_GETFL) & O_ACCMODE) == O_RDONLY))
                d->direct_fd = open(again, (fcntl(d->fd, F_GETFL) & O_ACCMODE) | O_DIRECT | O_CLOEXEC);
        d->is_direct = d->direct_fd >= 0;
        /* Turn readahead off, because only the last bytes of each request go through the cache. */
        if (d->is_direct && d->base % DISK_ALIGNMENT != 0)
                (void) posix_fadvise(d->fd, 0, 0, POSIX_FADV_RANDOM);
        return 0;
}

int disk_open_fd(Disk *d, const char *name, int fd, uint64_t base, struct storaged_error *err)
{
        d->name = name;
        d->base = base;
        d->fd = fcntl(fd, F_DUPFD_CLOEXEC, 3);
        return describe(d, err);
}

int disk_lock_out_writers(const Disk *d, struct storaged_error *err)
{
        struct flock lock = { .l_type = F_RDLCK, .l_start = QEMU_LOCK_NO_WRITERS, .l_len = 1 };
        struct flock writer = { .l_type = F_WRLCK, .l_start = QEMU_LOCK_WRITER, .l_len = 1 };

        (void) fcntl(d->fd, F_OFD_SETLK, &lock); /* not every file system has locks */
        if (fcntl(d->fd, F_OFD_GETLK, &writer) == 0 && writer.l_type != F_UNLCK)
                return error_set(err, -EBUSY,
                                 MSG(ANOTHER_PROCESS_SUCH_QEMU_NBD_OPEN,
                                     "another process, such as qemu-nbd, has %s open for writing: stop it"),
                                 d->name);
        return 0;
}

int disk_open_file(Disk *d, const char *path, bool is_writable, struct storaged_error *err)
{
        int mode = is_writable ? O_RDWR : O_RDONLY;

        d->name = path;
        d->fd = open(path, mode | O_CLOEXEC | (str_skip(path, "/dev/") ? 0 : O_NOFOLLOW));
        TRY(describe(d, err));
        return d->is_shared ? 0 : disk_lock_out_writers(d, err);
}

/* --- offloading a copy to the storage, by reflink or server-side copy */

static bool has_server(const Disk *d)
{
        long type = get_fs_type(d->fd);

        return type == NFS_SUPER_MAGIC || type == CEPH_SUPER_MAGIC || type == (long) CIFS_SUPER_MAGIC ||
               type == (long) SMB2_SUPER_MAGIC;
}

Offload disk_choose_offload(const Disk *from, const Disk *to)
{
        bool are_whole_files = from->is_file && to->is_file && from->base == 0 && to->base == 0;
        struct stat st;

        if (!are_whole_files || from->is_shared)
                return OFFLOAD_NONE;
        if (get_fs_type(from->fd) != get_fs_type(to->fd) || fstat(to->fd, &st) < 0)
                return OFFLOAD_NONE;
        /*
         * Don't offload into a preallocated file: sharing blocks would give up its reserved space, and a server-side
         * copy may share blocks, too.
         */
        return (uint64_t) st.st_blocks * 512 > to->size / 2 ? OFFLOAD_NONE : OFFLOAD_REFLINK;
}

static bool is_cached(const Disk *d, uint64_t offset)
{
        void *page = mmap(NULL, 1, PROT_READ, MAP_SHARED, d->fd, (off_t) offset);
        unsigned char state = 1;

        if (page == MAP_FAILED)
                return true;
        (void) mincore(page, 1, &state);
        (void) munmap(page, 1);
        return state & 1;
}

/*
 * Asks the file server to copy a range. If the server can't, the kernel silently copies through the page cache, which
 * is slower than our own copy. A cached page in the target reveals that fallback, and server-side copying is then
 * turned off.
 */
static bool copy_on_server(Disk *from, Disk *to, uint64_t n, uint64_t offset, Offload *way)
{
        off_t in = (off_t) offset, out = in, end = (off_t) (offset + n);

        while (in < end && copy_file_range(from->fd, &in, to->fd, &out, (size_t) (end - in), 0) > 0)
                ;
        if (in == end && !is_cached(to, offset + n - 1 - (offset + n - 1) % (uint64_t) getpagesize()))
                return true;
        disk_drop_cache(from, n, offset);
        *way = OFFLOAD_NONE;
        return false;
}

bool disk_offload(Disk *from, Disk *to, uint64_t n, uint64_t offset, Offload *way)
{
        struct file_clone_range range = {
                .src_fd = from->fd, .src_offset = offset, .src_length = n, .dest_offset = offset
        };

        if (*way == OFFLOAD_REFLINK && ioctl(to->fd, FICLONERANGE, &range) == 0)
                return true;
        if (*way == OFFLOAD_REFLINK)
                *way = has_server(to) ? OFFLOAD_SERVER : OFFLOAD_NONE;
        return *way == OFFLOAD_SERVER && copy_on_server(from, to, n, offset, way);
}
