/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/try.h"
#include "common-lvm/signatures.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define SIGNATURES_MAX 1024 /* ZFS alone has 512 */
#define BLOCK SIGNATURES_ALIGNMENT

blkid_probe signatures_new_probe(int fd, uint64_t offset, uint64_t bytes)
{
        AUTO(blkid_free_probep) blkid_probe p = blkid_new_probe();

        if (!p || blkid_probe_set_device(p, fd, (blkid_loff_t) offset, (blkid_loff_t) bytes) < 0)
                return NULL;
        (void) blkid_probe_enable_superblocks(p, 1);
        (void) blkid_probe_set_superblocks_flags(p, BLKID_SUBLKS_DEFAULT | BLKID_SUBLKS_MAGIC | BLKID_SUBLKS_BADCSUM);
        (void) blkid_probe_enable_partitions(p, 1);
        (void) blkid_probe_set_partitions_flags(p, BLKID_PARTS_MAGIC);
        return TAKE(p);
}

/*
 * A volume on a device that others write to as well. Writes bypass the page cache, so that a killed process leaves no
 * dirty page behind, which the kernel would write when the volume is already in use.
 */
typedef struct Range {
        int probe_fd, direct_fd;
        uint64_t offset, bytes;
} Range;

/* Zeroes `n` bytes at the offset `at` within the range. */
static int write_zeroes(const Range *range, uint64_t at, size_t n)
{
        const size_t skip = at % BLOCK, size = roundup(skip + n, BLOCK);
        const off_t begin = (off_t) (range->offset + at - skip);
        AUTO(freep) char *blocks = NULL;
        ssize_t k;

        if (n == 0 || at >= range->bytes || n > range->bytes - at)
                return -ERANGE;
        blocks = aligned_alloc(BLOCK, size);
        if (!blocks)
                return -ENOMEM;
        if (n < size && pread(range->direct_fd, blocks, size, begin) != (ssize_t) size)
                return -EIO;
        memset(blocks + skip, 0, n);
        k = pwrite(range->direct_fd, blocks, size, begin);
        if (k < 0)
                return -errno;
        return (size_t) k == size ? 0 : -EIO;
}

/* Returns whether the probe has found this kind of magic number, which then has `*ret_size` bytes at `*ret_at`. */
static bool find_magic(blkid_probe p, const char *name, const char *offset_name, uint64_t *ret_at, size_t *ret_size)
{
        const char *offset;

        if (blkid_probe_lookup_value(p, offset_name, &offset, NULL) < 0 ||
            blkid_probe_lookup_value(p, name, NULL, ret_size) < 0)
                return false;
        *ret_at = strtoull(offset, NULL, 10);
        return true;
}

/*
 * Wipes the first signature, and returns 1, or 0 if there is none. The page cache is dropped first, because it may be
 * from before a guest on any node wrote to that place.
 */
static int wipe_first(const Range *range)
{
        AUTO(blkid_free_probep) blkid_probe p = NULL;
        int r = posix_fadvise(range->probe_fd, 0, 0, POSIX_FADV_DONTNEED);
        uint64_t at = 0;
        size_t size = 0;

        if (r != 0)
                return -r;
        p = signatures_new_probe(range->probe_fd, range->offset, range->bytes);
        if (!p)
                return -EIO;
        while ((r = blkid_do_probe(p)) == 0) {
                if (find_magic(p, "SBMAGIC", "SBMAGIC_OFFSET", &at, &size) ||
                    find_magic(p, "PTMAGIC", "PTMAGIC_OFFSET", &at, &size)) {
                        TRY(write_zeroes(range, at, size));
                        return 1;
                }
        }
        return r < 0 ? -EIO : 0;
}

int signatures_wipe(const char *device, uint64_t offset, uint64_t bytes)
{
        AUTO(closep) int probe_fd = -EBADF, direct_fd = -EBADF;

        if (bytes == 0 || bytes % BLOCK != 0 || offset % BLOCK != 0)
                return -EINVAL;
        probe_fd = open(device, O_RDONLY | O_CLOEXEC);
        if (probe_fd < 0)
                return -errno;
        direct_fd = open(device, O_RDWR | O_DIRECT | O_CLOEXEC);
        if (direct_fd < 0)
                return -errno;

        const Range range = { probe_fd, direct_fd, offset, bytes };
        for (unsigned n = 0; TRY(wipe_first(&range)) > 0; n++)
                if (n == SIGNATURES_MAX)
                        return -EIO;
        TRY(write_zeroes(&range, 0, BLOCK));
        return fsync(direct_fd) < 0 ? -errno : 0;
}
