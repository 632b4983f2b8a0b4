/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Snapshots of running guests, and of all disks of a guest (docs/howto/snapshots.md). */
#include "core/job/background-task.h"
#include "core/volume/settle.h"
#include "core/volume/volume.h"

enum snapshot_action { SNAPSHOT_ADD, SNAPSHOT_REMOVE, SNAPSHOT_ROLLBACK, SNAPSHOT_LIST, SNAPSHOT_RESIZE };

typedef struct SnapshotRequest {
        enum snapshot_action action;
        const char *guest, *volid; /* either `guest` or `volid` is set */
        const char *name, *user;
        int64_t bwlimit; /* the bandwidth limit in KiB/s, or LIMIT_UNSET */
        bool is_sync;
        /* The following members are for SNAPSHOT_RESIZE, which enlarges the top layer under a running guest. */
        uint64_t size;
        bool is_relative, updates_guest;
} SnapshotRequest;

/*
 * Checks the request, turns the job into a task, and makes the change. SNAPSHOT_LIST has no task, and returns the
 * snapshots. The guest must be on this node.
 */
int job_snapshot_run(Job *j, const SnapshotRequest *request, json_object **ret, struct storaged_error *err);
/* Replies with true if a guest of this node runs on the volume, so that job_snapshot_run() must make the change. */
void snapshot_ask_if_live(Core *c, const char *volid, enum volume_op op, reply_fn fn, void *userdata);
/* Finds the node that has the guest, and returns {"node"}. */
int job_snapshot_locate_guest(Job *j, const char *guest, json_object **ret, struct storaged_error *err);
/*
 * Finishes the interrupted merge of a volume, on the administrator's word that the guest had switched to the snapshot.
 * If the merge's node is lost and may still write, the volume stays blocked, and is finished once there is a proof.
 */
int job_finish_merge(Job *j, const char *volid, struct storaged_error *err);

/* These background tasks finish or undo the snapshots, rollbacks and merges that were interrupted on this node. */
extern const BackgroundTask snapshot_background_task, rollback_background_task, merge_background_task;
/* They finish the rollbacks and merges of lost nodes. */
extern const Settler snapshot_settlers[];
