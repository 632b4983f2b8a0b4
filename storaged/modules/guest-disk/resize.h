/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Enlarges a disk of a running or stopped libvirt guest. */
#include "modules/snapshot/snapshot.h"

/* Turns the job into a task, and enlarges request->volid. The request's action is SNAPSHOT_RESIZE. */
int job_disk_resize(Job *j, const SnapshotRequest *request, struct storaged_error *err);
