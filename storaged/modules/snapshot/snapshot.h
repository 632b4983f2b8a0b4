/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Snapshots of running guests, and of all disks of a guest (docs/thin.md). */
#include "core/job/background-task.h"

enum snapshot_action { SNAPSHOT_ADD, SNAPSHOT_REMOVE, SNAPSHOT_ROLLBACK, SNAPSHOT_LIST, SNAPSHOT_RESIZE };

typedef struct SnapshotRequest {
        enum snapshot_action action;
        const char *guest, *volid; /* one of them is NULL */
        const char *name, *user;
        int64_t bwlimit; /* as in LimitSpec */
        bool is_sync;
        /* For SNAPSHOT_RESIZE, which enlarges the top layer under a running guest: */
        uint64_t size;
        bool is_relative, updates_guest;
} SnapshotRequest;

/* Copies the request. Replies with a UPID, or with the list. The guest must be on this node. */
void snapshot_start(Core *c, const SnapshotRequest *request, reply_fn fn, void *userdata);
/* Replies with true if the volume's snapshots are for snapshot_start(), because a guest of this node runs on it. */
void snapshot_ask_if_live(Core *c, const char *volid, bool is_resize, reply_fn fn, void *userdata);
/* Replies with {"node"} of the guest. */
void snapshot_locate_guest(Core *c, const char *guest, reply_fn fn, void *userdata);

/* These finish or undo what an earlier storaged has left. */
extern const BackgroundTask snapshot_background_task, rollback_background_task;
