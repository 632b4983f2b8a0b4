/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operations of helpers/guest/block-job.h for libvirt. */
#include "helpers/guest/libvirt/domain.h"

/*
 * Runs `op` on a disk's block job. `args` is {"disk", "target"?: a path, or with "places" a volume; "speed"?}. A job
 * with another target is ignored.
 */
int block_job_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                            struct storaged_error *err);
/* Pivots to the path `target`, and waits for the job's end. If `target` is NULL, aborts the disk's job instead. */
int block_job_finish_in_domain(virDomain *domain, const char *disk, const char *target, struct storaged_error *err);
