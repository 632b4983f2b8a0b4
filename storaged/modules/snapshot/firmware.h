/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps the UEFI variables and TPM state of a libvirt guest's snapshots. libvirt has that state on the guest's node, so
 * a snapshot's copy goes into the cluster directory, where it serves a rollback on any node.
 */
#include "core/job/job.h"
#include "wire/guest.h"

/* Stores the guest's present state for the snapshot that is about to be taken. `rows` are its existing snapshots. */
int job_snapshot_firmware_save(Job *j, const Guest *g, const char *snapshot, json_object *rows,
                               struct storaged_error *err);
/* Reads the state of the snapshot `row`. *ret is NULL if there is none, as for a snapshot of 0.6.0. */
int job_snapshot_firmware_load(Job *j, const Guest *g, json_object *row, json_object **ret, struct storaged_error *err);
/* A failure is harmless, because what is left is removed when its room is needed. */
void job_snapshot_firmware_remove(Job *j, const Guest *g, const char *snapshot);
