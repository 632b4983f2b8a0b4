/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/scsi-command.h"

#include <errno.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>

#define COMMAND_MS 5000
#define TRIES 4
#define ALL_PAGES 0x3f
#define WRITE_PROTECT 0x80

enum { SENSE_ILLEGAL_REQUEST = 5, SENSE_UNIT_ATTENTION = 6, ASC_NO_SUCH_LUN = 0x25 };

int scsi_command(int fd, uint8_t *cdb, uint8_t cdb_len, uint8_t *data, uint32_t len)
{
        for (int i = 0; i < TRIES; i++) {
                uint8_t sense[64] = { 0 };
                sg_io_hdr_t io = { .interface_id = 'S',
                                   .dxfer_direction = SG_DXFER_FROM_DEV,
                                   .cmd_len = cdb_len,
                                   .cmdp = cdb,
                                   .dxferp = data,
                                   .dxfer_len = len,
                                   .sbp = sense,
                                   .mx_sb_len = sizeof(sense),
                                   .timeout = COMMAND_MS };
                int key, asc;

                if (ioctl(fd, SG_IO, &io) < 0)
                        return -errno;
                if (io.host_status != 0)
                        return io.host_status == 3 ? -ETIMEDOUT : -ENOLINK;
                if (io.status == 0)
                        return (int) (len - (uint32_t) (io.resid > 0 ? io.resid : 0));
                /* Sense data comes in descriptor format (from 0x72) or in fixed format. */
                key = (sense[0] & 0x7f) >= 0x72 ? sense[1] & 15 : sense[2] & 15;
                asc = (sense[0] & 0x7f) >= 0x72 ? sense[2] : sense[12];
                if (key == SENSE_ILLEGAL_REQUEST && asc == ASC_NO_SUCH_LUN)
                        return -ENODEV;
                if (key != SENSE_UNIT_ATTENTION)
                        return -EIO;
        }
        return -EAGAIN;
}

/* Sends MODE SENSE(6), or MODE SENSE(10) if the array lacks it. The write-protect bit is in the answer's header. */
bool scsi_is_write_protected(int fd)
{
        uint8_t data[192] = { 0 };
        uint8_t six[6] = { 0x1a, 0, ALL_PAGES, 0, sizeof(data) }, ten[10] = { 0x5a, 0, ALL_PAGES, [8] = sizeof(data) };
        int n = scsi_command(fd, six, sizeof(six), data, sizeof(data));

        if (n != -EIO)
                return n >= 4 && (data[2] & WRITE_PROTECT);
        return scsi_command(fd, ten, sizeof(ten), data, sizeof(data)) >= 8 && (data[3] & WRITE_PROTECT);
}
