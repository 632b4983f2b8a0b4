/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Plans the inflation of a volume or a storage. The dry run shows this plan, and the real run follows it. */
#include "core/job/job.h"
#include "core/volume/records.h"

/*
 * Reads the plan from the storage's plugin, and gives each disk its "volid". `volname` is NULL for all volumes. Fails
 * with -EOPNOTSUPP if the storage can't have thin disks.
 */
int job_inflate_read_disks(Job *j, const char *storage, const char *volname, json_object **ret,
                           struct storaged_error *err);
/* Makes the whole plan, an InflatePlan of inflate.answers. An obstacle is no error, but a part of the plan. */
int job_inflate_plan(Job *j, const char *storage, const char *volname, json_object **ret, struct storaged_error *err);
/* Fails if the plan can't be carried out. */
int inflate_check_plan(const Core *c, const char *storage, json_object *plan, struct storaged_error *err);

/* Fails if the volume's records don't let `node` take a step of an inflation now. */
int inflate_check_access(const VolumeRecords *v, const char *node, struct storaged_error *err);
/* Fails if Proxmox VE is changing the snapshots of the volume's guest. Call it under the storage's lock. */
int job_inflate_check_configs(Job *j, const char *volid, struct storaged_error *err);
