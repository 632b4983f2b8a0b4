/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The test's commands for SCSI disks (SPC-4 and SBC-3). */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <scsi/sg.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common/sysfs.h"
#include "common/vpd.h"
#include "lvm/fencing/reservation-protocol.h"
#include "lvm/lun-test/disk.h"

#define ATTENTIONS_MAX 64
#define ZEROING_MODE_SIZE 32
#define WITH_UNMAP 0x08 /* a flag of WRITE SAME */

enum {
        INQUIRY = 0x12,
        SYNCHRONIZE_CACHE = 0x35,
        WRITE_SAME_10 = 0x41,
        UNMAP = 0x42,
        READ_16 = 0x88,
        WRITE_16 = 0x8a,
        WRITE_SAME_16 = 0x93,
        SERVICE_ACTION_IN = 0x9e,
};
enum { PAGE_IDENTITY = 0x83, ACTION_READ_CAPACITY = 0x10 };

static void put_be(uint8_t *to, uint64_t value, size_t len)
{
        for (size_t i = 0; i < len; i++)
                to[i] = (uint8_t) (value >> 8 * (len - 1 - i));
}

static int ask(const DiskPath *p, uint8_t *cdb, uint8_t cdb_len, void *answer, uint32_t len)
{
        int r = -EAGAIN;

        for (int i = 0; r == -EAGAIN && i < ATTENTIONS_MAX; i++)
                r = reservation_scsi_send(p->fd, cdb, cdb_len, SG_DXFER_FROM_DEV, answer, len);
        return r;
}

/* Copies a text that is padded with blanks. `to` must have room for `len` characters and the NUL. */
static void take_text(char *to, const uint8_t *from, size_t len)
{
        while (len > 0 && from[len - 1] <= ' ')
                len--;
        for (size_t i = 0; i < len; i++)
                to[i] = from[i] >= ' ' && from[i] <= '~' ? (char) from[i] : '?';
        to[len] = '\0';
}

/* The first byte of an INQUIRY's answer says whether the array has a LUN with this number. */
static int check_present(const uint8_t *answer)
{
        return answer[0] >> 5 == 0 ? 0 : -ENOLINK;
}

static int scsi_describe(DiskPath *p)
{
        uint8_t answer[36] = { 0 }, cdb[6] = { INQUIRY, [4] = sizeof(answer) };

        TRY(ask(p, cdb, sizeof(cdb), answer, sizeof(answer)));
        take_text(p->vendor, answer + 8, 8);
        take_text(p->model, answer + 16, 16);
        take_text(p->firmware, answer + 32, 4);
        return check_present(answer);
}

static int scsi_check_identity(const DiskPath *p, const char *wwid)
{
        uint8_t page[1020] = { 0 }, cdb[6] = { INQUIRY, 1, PAGE_IDENTITY };
        VpdIdentity id;

        put_be(cdb + 3, sizeof(page), 2);
        TRY(ask(p, cdb, sizeof(cdb), page, sizeof(page)));
        TRY(check_present(page));
        if (vpd_parse_page(page, sizeof(page), p->vendor, p->model, &id) < 0)
                return -ESTALE;
        return vpd_has_name(id.names, wwid) ? 0 : -ESTALE;
}

static int scsi_measure(DiskPath *p)
{
        struct {
                uint64_t last_sector;
                uint32_t sector_size, more[5];
        } answer = { 0 };
        uint8_t cdb[16] = { SERVICE_ACTION_IN, ACTION_READ_CAPACITY, [13] = sizeof(answer) };
        uint8_t test_unit_ready[6] = { 0 };
        int r = -EAGAIN;

        /* Some arrays tell the capacity on a standby path, too. A fenced node may get a conflict here. */
        for (int i = 0; r == -EAGAIN && i < ATTENTIONS_MAX; i++)
                r = reservation_scsi_send(p->fd, test_unit_ready, sizeof(test_unit_ready), SG_DXFER_NONE, NULL, 0);
        if (r == -ENOLINK)
                return r;
        TRY(ask(p, cdb, sizeof(cdb), &answer, sizeof(answer)));
        p->sector_size = be32toh(answer.sector_size);
        p->size = (be64toh(answer.last_sector) + 1) * p->sector_size;
        return p->sector_size > 0 ? 0 : -EPROTO;
}

/* Sends one of the commands that have a range of sectors. */
static int send_range(const DiskPath *p, const DiskCommand *c, uint8_t opcode, uint8_t flags, void *data, uint32_t len)
{
        uint8_t cdb[16] = { opcode, flags };

        put_be(cdb + 2, c->offset / p->sector_size, 8);
        put_be(cdb + 10, c->len / p->sector_size, 4);
        return reservation_scsi_send(p->fd, cdb, sizeof(cdb), opcode == READ_16 ? SG_DXFER_FROM_DEV : SG_DXFER_TO_DEV,
                                     data, len);
}

static int write_same_zeroes(const DiskPath *p, const DiskCommand *c, uint8_t flags)
{
        AUTO(freep) void *sector = xcalloc(1, p->sector_size);

        return send_range(p, c, WRITE_SAME_16, flags, sector, p->sector_size);
}

/* Like the kernel, this discards with WRITE SAME on an array that lacks UNMAP. */
static int discard(const DiskPath *p, const DiskCommand *c)
{
        uint8_t list[24] = { [1] = 22, [3] = 16 }, cdb[10] = { UNMAP, [8] = sizeof(list) };
        int r;

        put_be(list + 8, c->offset / p->sector_size, 8);
        put_be(list + 16, c->len / p->sector_size, 4);
        r = reservation_scsi_send(p->fd, cdb, sizeof(cdb), SG_DXFER_TO_DEV, list, sizeof(list));
        return r == -EOPNOTSUPP ? write_same_zeroes(p, c, WITH_UNMAP) : r;
}

static int unmap_by_write_same_10(const DiskPath *p, const DiskCommand *c)
{
        AUTO(freep) void *sector = xcalloc(1, p->sector_size);
        uint8_t cdb[10] = { WRITE_SAME_10, WITH_UNMAP };

        put_be(cdb + 2, c->offset / p->sector_size, 4);
        put_be(cdb + 7, c->len / p->sector_size, 2);
        return reservation_scsi_send(p->fd, cdb, sizeof(cdb), SG_DXFER_TO_DEV, sector, p->sector_size);
}

static int read_zeroing_mode(void *ret, int dir, const char *name, uint64_t inode)
{
        AUTO(freep) char *path = xasprintf("%s/zeroing_mode", name);

        (void) inode;
        return sysfs_text(dir, path, ret, ZEROING_MODE_SIZE);
}

/* Sends the command that the kernel has chosen for this disk. It unmaps only if the array promises zeroes for that. */
static int zero_and_unmap(const DiskPath *p, const DiskCommand *c)
{
        AUTO(freep) char *path = xasprintf("/sys/block/%s/device/scsi_disk", p->name);
        char mode[ZEROING_MODE_SIZE] = "";

        (void) sysfs_each(AT_FDCWD, path, read_zeroing_mode, mode);
        if (str_eq(mode, "writesame_16_unmap"))
                return write_same_zeroes(p, c, WITH_UNMAP);
        return str_eq(mode, "writesame_10_unmap") ? unmap_by_write_same_10(p, c) : -EOPNOTSUPP;
}

static int scsi_send(const DiskPath *p, const DiskCommand *c)
{
        uint8_t flush[10] = { SYNCHRONIZE_CACHE };

        if (c->type == DISK_FLUSH)
                return reservation_scsi_send(p->fd, flush, sizeof(flush), SG_DXFER_NONE, NULL, 0);
        if (c->len < p->sector_size) /* for WRITE SAME, no sectors would mean the rest of the LUN */
                return -EINVAL;
        if (c->type == DISK_ZERO)
                return write_same_zeroes(p, c, 0);
        if (c->type == DISK_ZERO_UNMAP)
                return zero_and_unmap(p, c);
        if (c->type == DISK_DISCARD)
                return discard(p, c);
        return send_range(p, c, c->type == DISK_READ ? READ_16 : WRITE_16, 0, c->data, c->len);
}

const DiskProtocol disk_scsi = { scsi_describe, scsi_check_identity, scsi_measure, scsi_send };
