/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * libvirt keeps the records of a guest's snapshots and of its backups' checkpoints on its node, and their data in the
 * disks. A guest that moves needs both: a snapshot without its record is lost, and a dirty bitmap can be neither used
 * nor replaced.
 */
#include "helpers/guest/libvirt/domain.h"

/* Adds "checkpoints" to `o`, if there are any: their XML, parents first. */
int checkpoints_read(virDomain *domain, json_object *o, struct storaged_error *err);
/* Replaces libvirt's records with `checkpoints`, which may be NULL. It does not touch the bitmaps. */
int checkpoints_replace(virDomain *domain, json_object *checkpoints, struct storaged_error *err);
/*
 * Deletes the checkpoints of a running guest that have lost a bitmap, with their other ones. Adds the number "deleted",
 * or "later" if it is paused or has a job. `is_quick`: only until one is sound.
 */
int checkpoints_prune(virDomain *domain, bool is_quick, json_object *o, struct storaged_error *err);

/* Read and replace "snapshots", with the index of the "current" one. Many are also read as one "packed" text, which may
 * take the place of the array. */
int snapshots_read(virDomain *domain, json_object *o, struct storaged_error *err);
int snapshots_replace(virDomain *domain, json_object *o, struct storaged_error *err);
/* Defines those snapshots, and keeps the others that the guest has. */
int snapshots_define(virDomain *domain, json_object *o, struct storaged_error *err);
