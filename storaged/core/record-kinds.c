/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/record-kinds.h"

#include "base/alloc.h"
#include "core/job/record-table.h"
#include "wire/volname.h"

static int work_of_ticket(json_object *record, Work w, WorkList *list)
{
        AUTO(freep) char *volume = NULL;

        if (WORK_TEXT(record, "volume") && volid_canonical(WORK_TEXT(record, "volume"), &volume) == -ENOMEM)
                return -ENOMEM;
        /* use the canonical id, because a linked clone has a file under each of its two ids */
        w.object = volume ?: w.object;
        w.node = WORK_TEXT(record, "source");
        w.step = WORK_TEXT(record, "state");
        w.since = json_get_int(record, "created", w.since);
        w.state = str_eq(w.step, "prepared") ? WORK_WAITING : WORK_PENDING;
        w.resume = str_eq(w.step, "aborting") ? NULL : "pvesm migrate commit {name}";
        w.undo = str_eq(w.step, "committing") ? NULL : "pvesm migrate abort {name}";
        return work_list_add(list, &w);
}

static int work_of_removal(json_object *record, Work w, WorkList *list)
{
        AUTO(freep) char *resume = NULL;

        resume = xasprintf("pvesm snapshot remove {name} %s", WORK_TEXT(record, "snapshot"));
        w.object = WORK_TEXT(record, "volume");
        w.resume = resume;
        return work_list_add(list, &w);
}

/*
 * Lists an unfinished move from a volume's move state ("mark"). The move's journal has more detail and takes
 * precedence, but the marks remain available if the node with the journal is gone.
 */
static int work_of_mark(json_object *record, Work w, WorkList *list)
{
        AUTO(freep) char *resume = NULL;

        w.object = WORK_TEXT(record, "from");
        w.node = WORK_TEXT(record, "node");
        w.step = WORK_TEXT(record, "state");
        w.since = json_get_int(record, "since", w.since);
        w.state = WORK_UNKNOWN;
        w.undo = "pvesm unmark {name}";
        if (str_eq(w.step, "rolling-back")) {
                resume = xasprintf("pvesm snapshot rollback {name} %s", WORK_TEXT(record, "id"));
                w.resume = resume;
                w.kind = "snapshot";
                w.state = WORK_STOPPED;
        }
        if (str_eq(w.step, "merging") || str_eq(w.step, "merged")) {
                w.resume = "pvesm snapshot finish-merge {name}";
                w.kind = "snapshot";
        }
        if (str_eq(w.step, "merged")) {
                w.state = WORK_STOPPED;
                w.undo = NULL; /* that would bring old data back */
        }
        return str_eq(w.step, "moved") || str_eq(w.step, "incomplete") ? 0 : work_list_add(list, &w);
}

static int work_of_leaving(json_object *record, Work w, WorkList *list)
{
        (void) record;
        w.step = "leaving";
        return work_list_add(list, &w);
}

/* The RecordKind fields that leases have in common, whether they are stored in the cluster directory or on the node. */
#define LEASE                                                      \
        .flags = RECORD_NEWLINE | RECORD_NESTED | RECORD_ANY_NAME, \
        .remedy = MSG(MAKE_SURE_NO_NODE_USES_VOLUME, "make sure that no node uses the volume, then remove it")

/*
 * The RecordKind fields that move states have in common, whether they are stored in the cluster directory or on the
 * node.
 */
#define MARK                                                                                                   \
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME, .required = KEYS("volume", "state", "from", "node", "id"), \
        .damage = "the mark {path} is damaged",                                                                \
        .remedy = MSG(REMOVE_IF_VOLUME_LIVE_COPY, "remove it if its volume is the live copy")

const RecordKind lease_record_kind = {
        .path = OURS "leases/*",
        ABOUT("0.1.0", "Which node has a volume of a shared storage active. Written under the volume's "
                       "lock."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(WITH_STORAGE, REPLACED),
        LEASE,
};

const RecordKind local_lease_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "leases/*",
        ABOUT("0.1.0", "The lease of a volume on a local storage."),
        FATE(WITH_STORAGE, KEPT),
        LEASE,
};

const RecordKind ticket_record_kind = {
        .path = OURS "tickets/*",
        ABOUT("0.1.0", "Permits two nodes to have a volume active during a migration. Written under the "
                       "volume's lock."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_ANY_NAME,
        .remedy = MSG(MAKE_SURE_ONLY_ONE_NODE_USES, "make sure that only one node uses the volume, then remove it"),
        WORK("migration", work_of_ticket, 10),
        SETTLED(BY_OTHERS, "The node that is left commits a migration that has switched, and aborts any other."),
};

const RecordKind shared_disk_record_kind = {
        .path = OURS "shared-disks/*.json",
        ABOUT("0.3.0", "Says that a volume may have several writers. Only the file's existence "
                       "counts."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME,
        .restore = RESTORE_WITH_STORAGE,
        .remedy = MSG(SHARE_VOLUME_AGAIN, "share the volume again; it still counts as a shared disk"),
};

const RecordKind op_lock_record_kind = {
        .path = OURS "holds/*.json",
        ABOUT("0.4.0", "Keeps writers off a volume during a copy, export or merge. Removed when the task "
                       "ends."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .required = KEYS("volume", "node", "kind", "operation"),
};

const RecordKind storage_aliases_record_kind = {
        .path = OURS "twins.json",
        ABOUT("0.4.0", "Which shared storages have the same volumes. Written under the lock "
                       "`storaged-twins`, after a change of storage.cfg."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind managed_record_kind = {
        .path = OURS "managed/*",
        ABOUT("0.3.0", "Says that a storage is managed. Only the file's existence counts."),
        .writer = WRITER_ANY_NODE,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
        .restore = RESTORE_WITH_STORAGE,
};

const RecordKind running_record_kind = {
        .path = OURS "running/*.json",
        ABOUT("0.4.0", "The volumes that a node's running guests use without a lease. Written after a "
                       "boot, and when they change."),
        .writer = WRITER_ITS_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .version = 1,
};

const RecordKind removal_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "removals/*.json",
        ABOUT("0.4.0", "A removal of a snapshot that must be finished after a crash. Written before the "
                       "first disk changes."),
        FATE(WITH_STORAGE, KEPT),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
        .required = KEYS("volume", "snapshot"),
        WORK("snapshot", work_of_removal, 40),
        SETTLED(ON_RETURN, "The node finishes the removal. Each disk is usable with or without the snapshot."),
};

const RecordKind volume_move_state_record_kind = {
        .path = OURS "marks/*.json",
        ABOUT("0.2.0", "Says that a shared volume is part of a move, or of an unfinished merge or rollback. Written "
                       "under the volume's lock."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(WITH_STORAGE, REPLACED),
        MARK,
        WORK("move", work_of_mark, 60),
        SETTLED(BY_OTHERS, "A copy that the guest was not switched to is dropped. A switch, merge or rollback that "
                           "took place is finished."),
};

const RecordKind local_volume_move_state_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "marks/*.json",
        ABOUT("0.2.0", "Says that a local volume is part of a move, or of an unfinished merge or rollback."),
        FATE(WITH_STORAGE, KEPT),
        MARK,
        WORK("move", work_of_mark, 70),
        SETTLED(ON_RETURN, "The journal of the move or rollback decides. No other node can use the volume."),
};

const RecordKind change_record_kind = {
        .path = OURS "changes/*",
        ABOUT("0.2.0", "Who changed a storage last. Written under the lock of storage.cfg."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_DISPOSABLE | RECORD_ANY_NAME,
        .restore = RESTORE_WITH_STORAGE,
};

const RecordKind vg_record_kind = {
        .path = OURS "vgs/*.json",
        ABOUT("0.3.0", "The UUID and LUNs of a shared storage's volume group. Written by the storage's worker."),
        .writer = WRITER_ANY_NODE,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_OPAQUE,
        .restore = RESTORE_WITH_STORAGE,
};

const RecordKind local_vg_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "vgs/*.json",
        ABOUT("0.3.0", "The UUID and LUNs of any storage's volume group, as this node knows them."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind group_use_record_kind = {
        .path = OURS "group-users/*.json",
        ABOUT("0.6.0", "A node uses a volume group through a storage that is not shared, and which volumes it holds "
                       "there. Written before an activation or change, and after a deactivation."),
        .decision = "0124",
        .writer = WRITER_ITS_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .version = 1,
        .required = KEYS("node", "storage", "vgname", "uuid"),
};

const RecordKind declared_local_record_kind = {
        .path = OURS "declared-local/*",
        ABOUT("0.6.0", "On Proxmox VE: the storage's line `shared 0` comes from the command `--shared 0`, and not from "
                       "a dialog. Only the file's existence counts."),
        .decision = "0124",
        .writer = WRITER_LOCK_HOLDER,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
        .restore = RESTORE_WITH_STORAGE,
};

const RecordKind former_vg_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "former-vgs/*.json",
        ABOUT("0.3.0", "The UUID and LUNs of a removed storage's volume group. May be deleted."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind vg_writer_record_kind = {
        .path = OURS "vg-writers/*",
        ABOUT("0.4.0", "The write lock of a shared volume group that has no lock manager, named "
                       "GROUP@NODE. The file is empty only if the node is known to be a physical "
                       "machine."),
        .writer = WRITER_ITS_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
};

const RecordKind local_vg_writer_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "vg-writers/*",
        ABOUT("0.4.0", "Shows by its flock that the worker with a volume group's write lock still "
                       "runs."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
};

/*
 * The module `fencing` writes this record, but it describes a node and no fence. The core needs it to tell a node's
 * name and whether the node has rebooted.
 */
const RecordKind fence_node_record_kind = {
        .path = OURS "fencing/node-*.json",
        ABOUT("0.2.0", "A node's addresses, NVMe host identifier and capabilities."),
        .writer = WRITER_ANY_NODE, /* its node; another one only clears "watchdog" when it unfences that */
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind leaving_record_kind = {
        .path = OURS "leaving/*",
        ABOUT("0.2.0", "A node whose removal is unfinished."),
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
        WORK("node-removal", work_of_leaving, 160),
        SETTLED(BY_ANY_NODE, "Any node finishes it once the removed node has left corosync.conf."),
};

const RecordKind removed_nodes_record_kind = {
        .path = OURS "removed-nodes",
        ABOUT("0.2.0", "The nodes that were removed. Written under the lock `storaged-renewal`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
        .restore = RESTORE_MISSING,
        .lock = "storaged-renewal",
};

const RecordKind authority_record_kind = {
        .path = OURS "ca.*",
        ABOUT("0.1.0", "The certificate authority. Written under the lock `storaged-certificates`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(RENEWED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind node_cert_record_kind = {
        .path = OURS "nodes/*",
        ABOUT("0.1.0", "A node's certificate. Written under the lock `storaged-certificates`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind node_key_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "node.key",
        ABOUT("0.2.0", "This node's private key, which never leaves the node."),
        FATE(RENEWED, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind https_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "https/*",
        ABOUT("0.2.0", "The certificates and keys for HTTPS."),
        FATE(RENEWED, RENEWED),
        .flags = RECORD_OPAQUE,
};

const RecordKind https_fingerprint_record_kind = {
        .path = OURS "https-*.sha256",
        ABOUT("0.2.0", "The fingerprint of a node's certificate for HTTPS."),
        .writer = WRITER_ITS_NODE,
        FATE(RENEWED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind ticket_keys_record_kind = {
        .path = OURS "ticket.keys",
        ABOUT("0.2.0", "The keys that sign login tickets, as lines `v1 CREATED SECRET`. Renewed daily, "
                       "under the lock `storaged-ticket-keys`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(RENEWED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind sessions_record_kind = {
        .path = OURS "sessions",
        ABOUT("0.3.0", "Since when each user's tickets are valid, as lines `v1 USER SINCE OPEN PASSWORD "
                       "NEXT`. Written at a user's first login and when the user changes, under the lock "
                       "`storaged-sessions`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind logouts_record_kind = {
        .path = OURS "logouts.json",
        ABOUT("0.7.0", "The issue times of the tickets that each user has logged out. Written at a logout, under the "
                       "lock `storaged-logouts`, and expired tickets are dropped then."),
        .decision = "0048",
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind abandoned_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "abandoned-workers",
        ABOUT("0.2.0", "The workers that hang, so that a restart of storaged does not end their alarms."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind task_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "tasks/*",
        ABOUT("0.1.0", "A task's log, appended line by line. The name is the UPID, which escapes characters "
                       "with `~`."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE | RECORD_NESTED,
};

const RecordKind task_results_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "task-results.json",
        ABOUT("0.2.0", "The results of recent tasks. Written when storaged stops."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind lock_record_kind = {
        .path = "priv/lock/*",
        ABOUT("0.1.0", "A cluster lock: a directory, whose time is renewed every 30 s."),
        .writer = WRITER_ANY_NODE,
        FATE(RENEWED, REPLACED),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
};

const RecordKind own_lock_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "locks/*",
        ABOUT("0.1.0", "A lock that this node holds, so that the locks of a killed daemon are found. The "
                       "file `.boot` has the last boot ID."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
};

const RecordKind *const core_record_kinds[] = {
        &lease_record_kind,
        &local_lease_record_kind,
        &ticket_record_kind,
        &shared_disk_record_kind,
        &op_lock_record_kind,
        &storage_aliases_record_kind,
        &managed_record_kind,
        &running_record_kind,
        &removal_record_kind,
        &volume_move_state_record_kind,
        &local_volume_move_state_record_kind,
        &change_record_kind,
        &vg_record_kind,
        &local_vg_record_kind,
        &group_use_record_kind,
        &declared_local_record_kind,
        &former_vg_record_kind,
        &vg_writer_record_kind,
        &local_vg_writer_record_kind,
        &fence_node_record_kind,
        &leaving_record_kind,
        &removed_nodes_record_kind,
        &authority_record_kind,
        &node_cert_record_kind,
        &node_key_record_kind,
        &https_record_kind,
        &https_fingerprint_record_kind,
        &ticket_keys_record_kind,
        &sessions_record_kind,
        &logouts_record_kind,
        &abandoned_record_kind,
        &task_record_kind,
        &task_results_record_kind,
        &lock_record_kind,
        &own_lock_record_kind,
        NULL,
};
