/* SPDX-License-Identifier: GPL-2.0-or-later */
/* PERSISTENT RESERVE IN and OUT (SPC-3) with SG_IO. A registration belongs to one path. */
#include <endian.h>
#include <errno.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/try.h"
#include "lvm/fencing/reservation-protocol.h"

#define ATTENTIONS_MAX 64
#define BUSY_PAUSE_USEC 20000u
#define TYPE_MASK_IS_VALID 0x80

enum { WRITE_10 = 0x2a, MODE_SELECT_10 = 0x55, RESERVE_IN = 0x5e, RESERVE_OUT = 0x5f };
enum { STATUS_BUSY = 0x08, STATUS_CONFLICT = 0x18, STATUS_TASK_SET_FULL = 0x28 };
enum { READ_KEYS, READ_RESERVATION, REPORT_CAPABILITIES };
enum { SENSE_NOT_READY = 2, SENSE_ILLEGAL_REQUEST = 5, SENSE_UNIT_ATTENTION = 6 };

enum { ASC_NO_SUCH_LUN = 0x25, ASC_NO_RESOURCES = 0x55 };

static int judge_sense(uint8_t key, uint8_t code)
{
        if (key == SENSE_NOT_READY)
                return -ENOLINK;
        if (key != SENSE_ILLEGAL_REQUEST)
                return -EIO;
        if (code == ASC_NO_SUCH_LUN) /* the array has unmapped the LUN from this port, but maybe not from the others */
                return -ENOLINK;
        return code == ASC_NO_RESOURCES ? -ENOSPC : -EOPNOTSUPP;
}

/* Translates sense data, in fixed or in descriptor format, into an error. */
static int take_sense(const uint8_t sense[static 14])
{
        const bool has_descriptors = (sense[0] & 0x7f) >= 0x72;
        const uint8_t key = sense[has_descriptors ? 1 : 2] & 15, *code = &sense[has_descriptors ? 2 : 12];

        if (key == SENSE_UNIT_ATTENTION)
                return -EAGAIN;
        return reservation_note_status(judge_sense(key, code[0]), " (sense %x/%02x/%02x)", key, code[0], code[1]);
}

int reservation_scsi_send(int fd, uint8_t *cdb, uint8_t cdb_len, int direction, void *data, uint32_t len)
{
        uint8_t sense[64] = { 0 };
        sg_io_hdr_t io = { .interface_id = 'S',
                           .cmdp = cdb,
                           .cmd_len = cdb_len,
                           .dxfer_direction = direction,
                           .dxferp = data,
                           .dxfer_len = len,
                           .sbp = sense,
                           .mx_sb_len = sizeof(sense),
                           .timeout = COMMAND_MS };

        if (ioctl(fd, SG_IO, &io) < 0)
                return errno == ENXIO || errno == ENODEV ? -ENOLINK : -errno;
        if (io.status == STATUS_CONFLICT)
                return -EBADE;
        if (io.status == 0)
                return io.host_status == 0 ? 0 : -ENOLINK;
        if (io.status == STATUS_BUSY || io.status == STATUS_TASK_SET_FULL) {
                (void) usleep(BUSY_PAUSE_USEC);
                return reservation_note_status(-EAGAIN, " (status 0x%x)", io.status);
        }
        return take_sense(sense);
}

static int command(int fd, uint8_t cdb[static 10], int direction, void *data, uint32_t len)
{
        int r = -EAGAIN;

        for (int i = 0; r == -EAGAIN && i < ATTENTIONS_MAX; i++)
                r = reservation_scsi_send(fd, cdb, 10, direction, data, len);
        return r;
}

static int ask(int fd, uint8_t action, void *data, uint16_t len)
{
        uint8_t cdb[10] = { RESERVE_IN, action, [7] = (uint8_t) (len >> 8), (uint8_t) len };

        return command(fd, cdb, SG_DXFER_FROM_DEV, data, len);
}

static int scsi_read(int fd, Reservation *r)
{
        uint64_t list[1 + RESERVATION_KEYS_MAX] = { 0 };
        uint8_t holder[24] = { 0 }, capabilities[8] = { 0 };
        size_t n;
        int e;

        TRY(ask(fd, READ_KEYS, list, sizeof(list)));
        TRY(ask(fd, READ_RESERVATION, holder, sizeof(holder)));
        n = (uint32_t) be64toh(list[0]) / sizeof(uint64_t);
        if (n > RESERVATION_KEYS_MAX)
                return -EOVERFLOW;
        for (r->n_keys = 0; r->n_keys < n; r->n_keys++)
                r->keys[r->n_keys] = be64toh(list[1 + r->n_keys]);
        r->generation = (uint32_t) (be64toh(list[0]) >> 32);
        r->type = holder[7] ? holder[21] & 15u : 0;
        e = ask(fd, REPORT_CAPABILITIES, capabilities, sizeof(capabilities)); /* a LUN need not support this */
        const bool is_unknown = e < 0 && e != -EOPNOTSUPP; /* persistence may be on then, and must stay on */
        r->can_last = is_unknown || (e == 0 && (capabilities[2] & 1));
        r->is_lasting = is_unknown || (e == 0 && (capabilities[3] & 1));
        r->lacks_type = e == 0 && (capabilities[3] & TYPE_MASK_IS_VALID) && !(capabilities[4] & 1u << RESERVATION_TYPE);
        return e == -ENOLINK ? e : 0;
}

static int scsi_change(int fd, const Change *c)
{
        uint8_t cdb[10] = { RESERVE_OUT, (uint8_t) c->action,
                            c->action == REGISTER || c->action == CLEAR ? 0 : RESERVATION_TYPE, [8] = 24 };
        uint64_t list[3] = { htobe64(c->key), htobe64(c->other), htobe64((uint64_t) c->is_lasting << 24) };

        return command(fd, cdb, SG_DXFER_TO_DEV, list, sizeof(list));
}

/*
 * Tests write access with a write of no blocks. LIO counts only commands with data as writes, so a MODE SELECT without
 * pages follows, which has data and changes nothing either.
 */
static int scsi_try_write(int fd, bool is_reserved)
{
        uint8_t header[8] = { 0 }, writing[10] = { WRITE_10 }, selecting[10] = { MODE_SELECT_10, [8] = sizeof(header) };
        int e = command(fd, writing, SG_DXFER_NONE, NULL, 0);

        if (e == 0 && is_reserved && command(fd, selecting, SG_DXFER_TO_DEV, header, sizeof(header)) == -EBADE)
                return -EBADE;
        return e;
}

const ReservationProtocol reservation_scsi = { "SCSI reservation", "SCSI WRITE of no blocks on each path", scsi_read,
                                               scsi_change, scsi_try_write };
