/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/fencing/record-kinds.h"

#include "core/job/record-table.h"

static bool is_fenced(json_object *file)
{
        if (!has_object(file, "nodes"))
                return false;
        json_object_object_foreach (json_get(file, "nodes"), node, entry) {
                if (!*node || !json_get_string(entry, "state") || !has_object(entry, "storages"))
                        return false;
                json_object_object_foreach (json_get(entry, "storages"), id, row)
                        if (!*id || !json_get_string(row, "proof"))
                                return false;
        }
        return true;
}

static int work_of_fences(json_object *record, Work w, WorkList *list)
{
        json_object_object_foreach (json_get(record, "nodes"), node, entry) {
                bool is_undoing;

                w.object = node;
                w.node = WORK_TEXT(entry, "by");
                w.step = WORK_TEXT(entry, "state");
                is_undoing = str_eq(w.step, "unfencing");
                w.state = str_eq(w.step, "fenced") ? WORK_WAITING : WORK_PENDING;
                w.resume = is_undoing ? "pvesm unfence {name}" : "pvesm fence {name}";
                if (w.state == WORK_WAITING)
                        w.resume = NULL;
                w.undo = is_undoing ? NULL : "pvesm unfence {name}";
                if (!str_eq(w.step, "separated") && work_list_add(list, &w) < 0)
                        return -ENOMEM;
        }
        return 0;
}

const RecordKind fenced_record_kind = {
        .path = OURS "fencing/state.json",
        ABOUT("0.2.0", "The fenced nodes. Written under the lock `storaged-fence`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_HAS_MESSAGES,
        .version = 1,
        .is_valid = is_fenced,
        .damage = "{path} is damaged or from a newer release",
        .remedy = MSG(RESTORE_REMOVE_FENCE_NODES_AGAIN, "restore it, or remove it and fence the nodes again"),
        WORK("fence", work_of_fences, 140),
        SETTLED(BY_COMMAND, "`pvesm fence` or `pvesm unfence` repeats it on any node. HA and automatic fencing do that "
                            "by themselves."),
};

const RecordKind host_ids_record_kind = {
        .path = OURS "host-ids",
        ABOUT("0.1.0", "The nodes' host IDs for sanlock. Written under the lock `storaged-vgs`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE,
        .restore = RESTORE_MISSING,
        .remedy = MSG(WRITE_AGAIN_EACH_NODE_HOST_ID,
                      "write it again with each node's host_id of lvmlocal.conf: {\"n1\":1}"),
        .lock = "storaged-vgs",
};

const RecordKind reservation_key_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "reservation-key",
        ABOUT("0.2.0", "This node's key for persistent reservations."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind keyed_groups_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "keyed-groups",
        ABOUT("0.6.0", "On Proxmox VE, the volume groups on which an activation registers that key, between commas."),
        .decision = "0060",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind idle_watchdog_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "idle-watchdog",
        ABOUT("0.5.0", "The watchdog that storaged has given up, and that may still run."),
        .decision = "0064",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind fence_devices_record_kind = {
        .path = OURS "fence-devices.cfg",
        ABOUT("0.3.0", "The fence devices, with their passwords. Written under the lock "
                       "`storaged-fence-devices`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
        /* Restore this file only on request, because an old device address may belong to another machine by now. */
        .restore = RESTORE_NAMED,
        .lock = "storaged-fence-devices",
};

const RecordKind device_failures_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "fence-devices.json",
        ABOUT("0.3.0", "The fence devices that this node can't use. Written after each check."),
        FATE(DROPPED, DROPPED),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind fence_login_record_kind = {
        .path = OURS "fence-logins/*.json",
        ABOUT("0.7.0",
              "The SSH login with which the nodes run the fence script on the storage's NFS server. Written by "
              "`pvesm fencing prepare` and after a node's removal, under the lock `storaged-fence-login`. The plugin "
              "reads it."),
        .decision = "0260",
        .writer = WRITER_LOCK_HOLDER,
        /* A separated node must not keep the key with which it could lift its own fence. */
        FATE(DROPPED, REPLACED),
        .restore = RESTORE_WITH_STORAGE,
        .required = KEYS("host", "key", "host-keys"),
        .remedy = "run `pvesm fencing prepare {name}` again",
};

const RecordKind *const fencing_record_kinds[] = {
        &fenced_record_kind,          &host_ids_record_kind,      &reservation_key_record_kind,
        &keyed_groups_record_kind,    &idle_watchdog_record_kind, &fence_devices_record_kind,
        &device_failures_record_kind, &fence_login_record_kind,   NULL,
};
