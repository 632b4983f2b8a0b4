/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The commands that reservation.c sends over one path. They return the errors that reservation.h lists. SCSI's terms
 * and numbers are used for NVMe, too.
 */
#include "lvm/fencing/reservation.h"

/*
 * The timeout of a reservation command. It is as long as the kernel's own, because an expired timeout starts the
 * kernel's error recovery.
 */
#define COMMAND_MS 30000

typedef struct Change {
        enum { REGISTER, RESERVE, RELEASE, CLEAR, PREEMPT, PREEMPT_AND_ABORT } action;
        uint64_t key;    /* the path's present key, or 0 */
        uint64_t other;  /* the new key, or the key to preempt */
        bool is_lasting; /* the array keeps the state across a power loss */
} Change;

extern const ReservationProtocol reservation_scsi, reservation_nvme;

/* Remembers the array's code for reservation_get_status(). Returns `r`. */
int reservation_note_status(int r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

struct nvme_passthru_cmd;

/* Sends a SCSI command once. -EAGAIN stands for a unit attention or a busy array: the command has to be repeated. */
int reservation_scsi_send(int fd, uint8_t *cdb, uint8_t cdb_len, int direction, void *data, uint32_t len);
/* Sends an NVMe I/O command to the namespace of `fd`. */
int reservation_nvme_send(int fd, struct nvme_passthru_cmd c);
