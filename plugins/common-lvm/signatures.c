/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/try.h"
#include "common-lvm/signatures.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define SIGNATURES_MAX 1024 /* ZFS alone has 512 */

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

static int wipe_all(int fd)
{
        AUTO(blkid_free_probep) blkid_probe p = signatures_new_probe(fd, 0, 0);

        for (unsigned i = 0; p && i < SIGNATURES_MAX; i++) {
                int r = blkid_do_probe(p);

                if (r == 1)
                        return 0;
                if (r < 0 || blkid_do_wipe(p, 0) < 0)
                        break;
        }
        return -EIO;
}

int signatures_wipe(const char *device)
{
        static const char zeroes[4096];
        AUTO(closep) int fd = open(device, O_RDWR | O_CLOEXEC);

        if (fd < 0)
                TRY(-errno);
        else
                TRY(wipe_all(fd));
        if (pwrite(fd, zeroes, sizeof(zeroes), 0) != (ssize_t) sizeof(zeroes))
                return -EIO;
        return fsync(fd) < 0 ? -errno : 0;
}
