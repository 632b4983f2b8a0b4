/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reservations of NVMe (Base Specification 2.0, 7.2 to 7.5 and 8.19). A registration belongs to the host identifier, so
 * one command covers all paths, also later ones.
 */
#include <endian.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <sys/ioctl.h>

#include "base/try.h"
#include "lvm/fencing/reservation-protocol.h"

#define REGISTRANTS_MAX 1023u /* 64 KiB, which every controller transfers at once */
#define PATH_TRIES 4
#define WRITE_EXCLUSIVE_ALL 5u
#define PERSIST (3u << 30)

enum { NVME_FLUSH = 0x00, NVME_REGISTER = 0x0d, NVME_REPORT = 0x0e, NVME_ACQUIRE = 0x11, NVME_RELEASE = 0x15 };
enum { KEY_ADD, KEY_REMOVE, KEY_REPLACE };
enum { INVALID_OPCODE = 0x01, INVALID_FIELD = 0x02, SHORT_HOST_ID = 0x18, CONFLICT = 0x83, PATH_ERRORS = 0x300 };

/* NVMe's reservation report in its extended form, which fabrics need for their long host identifiers. */
typedef struct Report {
        uint32_t generation;
        uint8_t type, n_registrants[2], reserved[2], is_lasting, more[54];
        struct {
                uint64_t controller, key, more[6];
        } registrants[REGISTRANTS_MAX];
} Report;

/*
 * Sends an NVMe command, and repeats it after a path error. The kernel does not repeat a passthrough command, but
 * chooses another path for the next one.
 */
int reservation_nvme_send(int fd, struct nvme_passthru_cmd c)
{
        int status = ioctl(fd, NVME_IOCTL_ID);

        c.nsid = (uint32_t) status;
        c.timeout_ms = COMMAND_MS;
        for (int i = 0; status >= 0 && i < PATH_TRIES; i++) {
                status = ioctl(fd, NVME_IOCTL_IO_CMD, &c);
                if (status < 0 && errno == EINTR) /* the command was cancelled with its controller */
                        status = PATH_ERRORS;
                if (status < 0 || (status & 0x700) == PATH_ERRORS)
                        continue;
                status &= 0x7ff;
                if (status == INVALID_OPCODE || status == INVALID_FIELD || status == SHORT_HOST_ID)
                        return reservation_note_status(-EOPNOTSUPP, " (status 0x%x)", (unsigned) status);
                if (status == 0)
                        return 0;
                return status == CONFLICT ? -EBADE : reservation_note_status(-EIO, " (status 0x%x)", (unsigned) status);
        }
        return status >= 0 || errno == EAGAIN || errno == ENODEV ? -ENOLINK : -errno;
}

static int nvme_read(int fd, Reservation *r)
{
        static const uint8_t scsi_types[] = { 0, 1, 3, 5, 6, 7, 8 };
        Report report = { 0 };
        TRY(reservation_nvme_send(fd, (struct nvme_passthru_cmd) { NVME_REPORT, .addr = (uintptr_t) &report,
                                                                   .data_len = sizeof(report),
                                                                   .cdw10 = sizeof(report) / 4 - 1, .cdw11 = 1 }));
        size_t n = report.n_registrants[0] + 256u * report.n_registrants[1];

        if (n > REGISTRANTS_MAX || report.type >= sizeof(scsi_types))
                return -EOVERFLOW;
        for (r->n_keys = 0; r->n_keys < n; r->n_keys++)
                r->keys[r->n_keys] = le64toh(report.registrants[r->n_keys].key);
        r->type = scsi_types[report.type];
        r->generation = le32toh(report.generation);
        r->is_lasting = report.is_lasting;
        /*
         * Assume that reservations can survive a power loss. If the controller refuses that option, the command is
         * repeated without it.
         */
        r->can_last = true;
        return 0;
}

/* The action field of NVMe's Reservation Register command. */
static uint32_t register_action(const Change *c)
{
        if (!c->key)
                return KEY_ADD;
        return c->other ? KEY_REPLACE : KEY_REMOVE;
}

/* The action field of NVMe's Reservation Acquire command. */
static uint32_t acquire_action(const Change *c)
{
        if (c->action == RESERVE)
                return 0;
        return c->action == PREEMPT ? 1 : 2;
}

static int nvme_change(int fd, const Change *c)
{
        uint64_t keys[2] = { htole64(c->key), htole64(c->other) };
        struct nvme_passthru_cmd command = { .addr = (uintptr_t) keys, .data_len = sizeof(keys) };

        if (c->action == REGISTER) {
                command.opcode = NVME_REGISTER;
                command.cdw10 = (c->is_lasting ? PERSIST : 0) | register_action(c);
        } else if (c->action == RELEASE || c->action == CLEAR) {
                command.opcode = NVME_RELEASE;
                command.cdw10 = c->action == CLEAR ? 1 : WRITE_EXCLUSIVE_ALL << 8;
                command.data_len = sizeof(keys[0]);
        } else {
                command.opcode = NVME_ACQUIRE;
                command.cdw10 = WRITE_EXCLUSIVE_ALL << 8 | acquire_action(c);
        }
        return reservation_nvme_send(fd, command);
}

/* Tests write access with a flush. NVMe has no empty write, but a reservation treats a flush as a write. */
static int nvme_try_write(int fd, bool is_reserved)
{
        (void) is_reserved;
        return reservation_nvme_send(fd, (struct nvme_passthru_cmd) { NVME_FLUSH });
}

const ReservationProtocol reservation_nvme = { "NVMe reservation", "NVMe Flush", nvme_read, nvme_change,
                                               nvme_try_write };
