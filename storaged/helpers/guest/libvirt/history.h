/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Transfers libvirt's records of snapshots and backup checkpoints between nodes. libvirt keeps these records on the
 * guest's node, and their data in the disks. A guest that moves needs both: without its record, a snapshot is lost, and
 * a dirty bitmap can be neither used nor replaced.
 */
#include "helpers/guest/libvirt/domain.h"

/* Adds "checkpoints" to `o`, if there are any: their XML, parents first. */
int checkpoints_read(virDomain *domain, json_object *o, struct storaged_error *err);
/* Replaces libvirt's records with `checkpoints`, which may be NULL. It does not touch the bitmaps. */
int checkpoints_replace(virDomain *domain, json_object *checkpoints, struct storaged_error *err);
/*
 * Deletes each checkpoint of a running guest that has lost a bitmap, along with its remaining bitmaps. Adds the number
 * "deleted" to `o`, or "later" if the guest is paused or has a job. With `is_quick`, stops at the first intact
 * checkpoint.
 */
int checkpoints_prune(virDomain *domain, bool is_quick, json_object *o, struct storaged_error *err);

/*
 * Read and replace libvirt's snapshot records. `o` has the array "snapshots" and the index "current". A long array is
 * also returned as one compressed text, "packed", which may be passed back instead of the array.
 */
int snapshots_read(virDomain *domain, json_object *o, struct storaged_error *err);
int snapshots_replace(virDomain *domain, json_object *o, struct storaged_error *err);
/* Defines the snapshots in `o`, and keeps the guest's other snapshots. */
int snapshots_define(virDomain *domain, json_object *o, struct storaged_error *err);
/* Replaces the links to layers (wire/image/layer-link.h) in libvirt's snapshots by the volumes' paths. */
int snapshots_drop_links(virDomain *domain, struct storaged_error *err);
