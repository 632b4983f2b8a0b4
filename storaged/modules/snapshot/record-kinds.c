/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/snapshot/record-kinds.h"

#include "core/job/record-table.h"

static int work_of_snapshot(json_object *record, Work w, WorkList *list)
{
        w.object = WORK_TEXT(record, "guest");
        w.step = WORK_TEXT(record, "state");
        return str_eq(w.step, "taken") ? 0 : work_list_add(list, &w);
}

const RecordKind snapshot_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "snapshots/*.json",
        ABOUT("0.3.0", "The journal of a live snapshot. Written before the guest is changed or paused."),
        FATE(KEPT, KEPT),
        .flags = RECORD_NEWLINE,
        .version = 1,
        .required = KEYS("guest", "state", "snapshot"),
        .remedy = MSG(STOP_GUEST_WITHOUT_RESUMING_REMOVE, "stop its guest without resuming it, then remove it"),
        WORK("snapshot", work_of_snapshot, 30),
        SETTLED(ON_RETURN, "The node cleans up. A guest that is recovered meanwhile starts on its newest images."),
};

const RecordKind snapshot_firmware_record_kind = {
        .path = OURS "snapshot-firmware/*.json",
        ABOUT("0.7.0", "The UEFI variables and TPM state of a libvirt guest's snapshot, named UUID@SNAPSHOT. Written "
                       "before the snapshot is taken."),
        .decision = "0230",
        .writer = WRITER_ANY_NODE,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE,
        .version = 1,
        .remedy = "remove it, and a rollback leaves the guest's UEFI variables and TPM state as they are",
};

const RecordKind *const snapshot_record_kinds[] = {
        &snapshot_record_kind,
        &snapshot_firmware_record_kind,
        NULL,
};
