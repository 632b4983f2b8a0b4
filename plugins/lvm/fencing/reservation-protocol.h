/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The commands behind reservation.h, over one path, with its errors. SCSI's terms and numbers stand for NVMe's, too. */
#include "lvm/fencing/reservation.h"

#define COMMAND_MS 30000 /* like the kernel's own: a timeout starts its error recovery */

typedef struct Change {
        enum { REGISTER, RESERVE, RELEASE, CLEAR, PREEMPT, PREEMPT_AND_ABORT } action;
        uint64_t key;    /* the path's present one, or 0 */
        uint64_t other;  /* the new one, or the one to preempt */
        bool is_lasting; /* the array keeps the state across a power loss */
} Change;

extern const ReservationProtocol reservation_scsi, reservation_nvme;
