/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The test's commands for NVMe namespaces (NVM Command Set 1.0). The kernel hides the paths of a namespace and chooses
 * one for each command, so a node has a single path here.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/nvme_ioctl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "common/sysfs.h"
#include "lvm/fencing/reservation-protocol.h"
#include "lvm/lun-test/disk.h"
#include "wire/wwid.h"

#define DEALLOCATE 0x04              /* an attribute of Dataset Management */
#define ZEROES_DEALLOCATE (1u << 25) /* a flag of Write Zeroes; the range must read as zeroes all the same */

enum { NVME_FLUSH = 0x00, NVME_WRITE = 0x01, NVME_READ = 0x02, NVME_WRITE_ZEROES = 0x08, NVME_DATASET = 0x09 };

/* Reads an attribute of the device that the path's descriptor refers to. */
static int read_attribute(const DiskPath *p, const char *name, char *ret, size_t size)
{
        AUTO(freep) char *path = NULL;
        struct stat st;

        if (fstat(p->fd, &st) < 0)
                return -errno;
        path = xasprintf("/sys/dev/block/%u:%u/%s", major(st.st_rdev), minor(st.st_rdev), name);
        return sysfs_text(AT_FDCWD, path, ret, size);
}

static int nvme_describe(DiskPath *p)
{
        (void) read_attribute(p, "device/model", p->model, sizeof(p->model));
        (void) read_attribute(p, "device/firmware_rev", p->firmware, sizeof(p->firmware));
        return 0;
}

/* The kernel removes the device of a namespace whose identity changes, so its attribute is current. */
static int nvme_check_identity(const DiskPath *p, const char *wwid)
{
        char found[WWID_SIZE];

        if (read_attribute(p, "wwid", found, sizeof(found)) < 0)
                return -ENOLINK;
        return str_eq(found, wwid) || wwid_is_same(found, wwid) ? 0 : -ESTALE;
}

static int nvme_measure(DiskPath *p)
{
        int sector_size = 0;

        if (ioctl(p->fd, BLKGETSIZE64, &p->size) < 0 || ioctl(p->fd, BLKSSZGET, &sector_size) < 0)
                return -errno;
        p->sector_size = (uint32_t) sector_size;
        return sector_size > 0 ? 0 : -EPROTO;
}

static int discard(const DiskPath *p, uint64_t first, uint32_t n_sectors)
{
        struct {
                uint32_t attributes, n_sectors;
                uint64_t first;
        } range = { 0, htole32(n_sectors), htole64(first) };

        return reservation_nvme_send(p->fd,
                                     (struct nvme_passthru_cmd) { NVME_DATASET, .addr = (uintptr_t) &range,
                                                                  .data_len = sizeof(range), .cdw11 = DEALLOCATE });
}

static int nvme_send(const DiskPath *p, const DiskCommand *c)
{
        static const uint8_t opcodes[] = {
                [DISK_READ] = NVME_READ,
                [DISK_WRITE] = NVME_WRITE,
                [DISK_ZERO] = NVME_WRITE_ZEROES,
                [DISK_ZERO_UNMAP] = NVME_WRITE_ZEROES,
        };
        const uint64_t first = c->offset / p->sector_size;
        const uint32_t n_sectors = c->len / p->sector_size;
        const uint32_t flags = c->type == DISK_ZERO_UNMAP ? ZEROES_DEALLOCATE : 0;

        if (c->type == DISK_FLUSH)
                return reservation_nvme_send(p->fd, (struct nvme_passthru_cmd) { NVME_FLUSH });
        if (n_sectors == 0)
                return -EINVAL;
        if (c->type == DISK_DISCARD)
                return discard(p, first, n_sectors);
        return reservation_nvme_send(p->fd, (struct nvme_passthru_cmd) { opcodes[c->type], .addr = (uintptr_t) c->data,
                                                                         .data_len = c->data ? c->len : 0,
                                                                         .cdw10 = (uint32_t) first,
                                                                         .cdw11 = (uint32_t) (first >> 32),
                                                                         .cdw12 = flags | (n_sectors - 1) });
}

const DiskProtocol disk_nvme = { nvme_describe, nvme_check_identity, nvme_measure, nvme_send };
