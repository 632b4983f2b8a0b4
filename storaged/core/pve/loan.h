/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Room on a thin disk for a job of Proxmox VE, which fails at the end of the device instead of waiting. */
#include "core/job/duty.h"

/* Lends it to the process that has activated the volume here. Reply: {"size", "warning"?}. Both copy their texts. */
void loan_begin(Core *c, const char *storage, const char *volname, reply_fn fn, void *userdata);
/* That process is done with the volume. */
void loan_end(Core *c, const char *storage, const char *volname, reply_fn fn, void *userdata);
/* Ends the loans of processes that have ended. */
extern const Duty loan_duty;
