/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/record-kinds.h"

#include "core/job/record-table.h"

static bool is_setup(json_object *journal)
{
        return has_object(journal, "properties");
}

static int work_of_setup(json_object *record, Work w, WorkList *list)
{
        work_take_task(record, &w);
        w.node = WORK_TEXT(record, "node");
        w.step = WORK_TEXT(record, "step");
        w.resume = "pvesm lun resume-setup {name}";
        w.undo = "pvesm lun undo-setup {name}";
        return work_list_add(list, &w);
}

static int work_of_lun_removal(json_object *record, Work w, WorkList *list)
{
        w.node = WORK_TEXT(record, "node");
        w.step = WORK_TEXT(record, "step");
        w.state = str_eq(w.step, "unmap") ? WORK_WAITING : WORK_PENDING;
        w.resume = "pvesm lun remove {name}";
        return work_list_add(list, &w);
}

const RecordKind setup_record_kind = {
        .path = OURS "setups/*.json",
        ABOUT("0.2.0", "The journal of a LUN's setup. Written before each step."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_HAS_MESSAGES,
        .name_key = "storage",
        .required = KEYS("wwid", "vgname", "step"),
        .is_valid = is_setup,
        .damage = "storage '{name}': " MSG(JOURNAL_SETUP_DAMAGED, "the journal of its setup is damaged"),
        .remedy = "remove {path}",
        WORK("setup", work_of_setup, 90),
        SETTLED(BY_COMMAND, "`pvesm lun resume-setup` or `undo-setup` ends it on any node."),
};

const RecordKind lun_removal_record_kind = {
        .path = OURS "luns/*",
        ABOUT("0.1.0", "The journal of a LUN's removal. Written before each step."),
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_HAS_MESSAGES,
        .name_key = "wwid",
        .required = KEYS("step"),
        .damage = "can't read the journal of LUN {name} (it is damaged)",
        .remedy = "see {path}, remove it, and remove the LUN again",
        WORK("lun-removal", work_of_lun_removal, 100),
        SETTLED(BY_COMMAND, "`pvesm lun remove` continues it on any node."),
};

const RecordKind stray_devices_record_kind = {
        .path = OURS "vg-stray/*.json",
        ABOUT("0.6.0", "The volumes whose data a node has written to extents that are not theirs, named GROUP@NODE. No "
                       "node allocates in that group meanwhile."),
        .decision = "0123",
        .writer = WRITER_ITS_NODE,
        FATE(DROPPED, REPLACED),
};

const RecordKind guest_lun_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "guest-luns/*",
        ABOUT("0.7.0",
              "Says that a guest has the LUN with this WWID as a disk. udev's rules look for it, also at boot."),
        .decision = "0014",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind read_only_lun_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "read-only-luns/*",
        ABOUT("0.7.0", "Says that storaged has made the LUN's map read-only, because another node has its lease."),
        .decision = "0014",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind stray_extents_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "vg-stray/*.json",
        ABOUT("0.6.0", "The extents that this node's stray devices in a volume group have mapped. Written by the "
                       "storage's worker, and kept until the repair."),
        .decision = "0123",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind array_warnings_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "array-warnings.json",
        ABOUT("0.6.0", "When the array of each LUN last warned that its pool is nearly full."),
        .decision = "0123",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind activation_skip_record_kind = {
        .path = OURS "activation-skip/*",
        ABOUT("0.5.0", "The storage's new disks get LVM's activation-skip flag. Lists the volumes "
                       "that hosts use."),
        .decision = "0091",
        .writer = WRITER_ANY_NODE,
        FATE(WITH_STORAGE, REPLACED),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
        .restore = RESTORE_WITH_STORAGE,
};

const RecordKind multipath_applied_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "multipath-applied",
        ABOUT("0.1.0", "The multipath configuration that storaged has last applied."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind multipath_wwids_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "multipath-wwids",
        ABOUT("0.1.0", "The WWIDs that storaged has added to multipath's list."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind lvm_devices_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "lvm-devices",
        ABOUT("0.1.0", "Says that storaged has made LVM's devices file."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind lost_paths_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "lost-paths.json",
        ABOUT("0.2.0", "The lost paths, so that a restart of storaged does not end their alarms."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind *const san_record_kinds[] = {
        &setup_record_kind,
        &lun_removal_record_kind,
        &stray_devices_record_kind,
        &guest_lun_record_kind,
        &read_only_lun_record_kind,
        &stray_extents_record_kind,
        &array_warnings_record_kind,
        &activation_skip_record_kind,
        &multipath_applied_record_kind,
        &multipath_wwids_record_kind,
        &lvm_devices_record_kind,
        &lost_paths_record_kind,
        NULL,
};
