/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Controls QEMU's block jobs. storaged-guest and storaged-libvirt offer the same operations: "job", which only reads
 * the status, "speed", "pivot" and "abort". Each answers with a BlockJobStatus. modules/guest-control/block-job.h
 * explains that type and the operations.
 */
#include "helpers/guest/qmp.h"

/* Runs the operation `op` on a block job. `args` is {"id", "speed"?}. */
int block_job_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err);
/* Repeats "pivot" or "abort" until it is accepted, and waits for the job's end. */
int block_job_finish(Qmp *q, const char *op, const char *id, struct storaged_error *err);
