/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Activation, hand-over and takeover: leases and tickets around the plugin's calls. For this room only. */
#include "core/nodes/everywhere.h"
#include "core/volume/volume-job.h"

/* Carries out a VolumeJob with OP_LEASED, which has its lock and its records. */
int activation_run(Job *j, VolumeJob *v, json_object **ret, struct storaged_error *err);

/* A call in the storage's worker, which needs as much of the storage as `as` does. Takes `args`. */
int activation_call(Job *j, VolumeJob *v, const VolumeOp *as, const char *op, json_object *args, json_object **ret,
                    struct storaged_error *err);
/* Has the plugin activate the volume in that mode, or (NULL) deactivate it. */
int activation_set_mode(Job *j, VolumeJob *v, const char *mode, struct storaged_error *err);
/* Enters the lease as that step says, and activates the volume. If that surely fails, the old lease is restored. */
int activation_enter(Job *j, VolumeJob *v, enum access_step step, struct storaged_error *err);
/* Leaves the lease, if this node holds it. */
int activation_leave(Job *j, VolumeJob *v, struct storaged_error *err);

/* handover.c: the steps of VOLUME_HANDOVER. */
int handover_run(Job *j, VolumeJob *v, json_object **ret, struct storaged_error *err);
/* takeover.c: takes the lease from holders that are gone, and activates the volume exclusively. */
int takeover_run(Job *j, VolumeJob *v, struct storaged_error *err);
/* same-file.c: before a lease or a change. Sets v->inode. -EBUSY: another node holds it under another name. */
int job_same_file_check(Job *j, VolumeJob *v, struct storaged_error *err);
/* The same for an LV, by what the other nodes have answered to the action "forget". That needs no lease. */
int job_same_device_check(Job *j, const VolumeJob *v, const Answers *written, struct storaged_error *err);
/*
 * same-file.c: -EBUSY if a volume of the same name has a lease on a storage that may be the same directory, because the
 * two storages could never be compared.
 */
int job_same_directory_check(Job *j, const VolumeJob *v, struct storaged_error *err);
