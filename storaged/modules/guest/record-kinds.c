/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/record-kinds.h"

#include "core/job/record-table.h"

static int work_of_migration(json_object *record, Work w, WorkList *list)
{
        w.object = WORK_TEXT(record, "guest");
        w.step = WORK_TEXT(record, "state");
        return str_eq(w.step, "taken") ? 0 : work_list_add(list, &w);
}

const RecordKind stopped_node_record_kind = {
        .path = OURS "stopped/*",
        ABOUT("0.5.0", "The node's storaged has stopped cleanly, so a lone node may change shared "
                       "volume groups, move disks, and activate unused volumes."),
        .decision = "0090",
        .writer = WRITER_ITS_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind double_use_record_kind = {
        .path = OURS "double-use/*.json",
        ABOUT("0.5.0", "The disks that two guests of Proxmox VE had when a node was upgraded."),
        .decision = "0082",
        .writer = WRITER_ANY_NODE,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .version = 1,
};

const RecordKind saved_guest_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "saved/*.json",
        ABOUT("0.3.0", "The leases of a guest whose memory is saved. Written when the guest stops."),
        FATE(KEPT, KEPT),
        .remedy = "remove it, and boot the guest with `virsh start --force-boot`",
};

const RecordKind unleased_guests_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "unleased-guests.json",
        ABOUT("0.4.0", "The files of guests that have no volume. The hook reads them while "
                       "storaged is down."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind stored_definition_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "stored-definitions/*.json",
        ABOUT("0.4.0", "Which version of libvirt's definition last matched the running guest."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind guest_run_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "guest-runs/*.json",
        ABOUT("0.5.0", "A guest that has started, until storaged sees it end with a saved definition."),
        .decision = "0102",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind volatile_guest_run_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "unsaved-guest-runs/*.json",
        ABOUT("0.5.0", "Stands in for a record of `guest-runs` that could not be written to the disk."),
        .decision = "0102",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind outage_pause_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "outage-pauses/*.json",
        ABOUT("0.7.0", "Says that storaged has paused a guest, for a lost LUN or a pvmove. Written before the pause."),
        .decision = "0225",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind disk_removal_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "disk-removals/*.json",
        ABOUT("0.7.0", "The unsafe disks that are being taken away from a running guest, and whether storaged has "
                       "paused the guest for that. Written before the pause."),
        .decision = "0210",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind migration_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "migrations/*.json",
        ABOUT("0.3.0", "The journal of a guest's migration. Written before each step."),
        FATE(KEPT, KEPT),
        .flags = RECORD_NEWLINE,
        .version = 1,
        .name_key = "id",
        .required = KEYS("guest", "uuid", "state", "source", "target"),
        .remedy = MSG(MAKE_SURE_ONLY_ONE_NODE_GUEST, "make sure that only one node has its guest, then remove it"),
        WORK("guest-migration", work_of_migration, 20),
        SETTLED(BY_OTHERS, "The target ends a copy that still waits. The source takes the guest back unless it has "
                           "handed it over."),
};

const RecordKind export_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "guest-exports/*",
        ABOUT("0.4.0", "Says that a guest is being exported. Written before libvirt's backup begins. Until the "
                       "guest is thawed, it names the guest's QEMU process if the guest has an agent."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind definitions_record_kind = {
        .path = OURS "definitions/*.json",
        ABOUT("0.3.0", "The volumes of a node's guests. That node writes them a second after a "
                       "definition has changed. A list above 1 MiB continues in NODE@1.json and so on."),
        .writer = WRITER_ITS_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .version = 1,
};

const RecordKind superseded_record_kind = {
        .path = OURS "superseded/*.json",
        ABOUT("0.4.0", "Says that `guest recover` has replaced a node's definition of a guest. That "
                       "node removes the definition and the record. Written only while a member runs 0.6.0."),
        .writer = WRITER_ANY_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_DISPOSABLE,
        .required = KEYS("node", "name", "uuid", "to"),
};

const RecordKind rename_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "renames/*.json",
        ABOUT("0.4.0", "A rename of a volume that guests must follow after a crash. Written before the "
                       "rename."),
        FATE(WITH_STORAGE, KEPT),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
        .required = KEYS("volid"),
};

const RecordKind node_loss_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "lost-nodes/*.json",
        ABOUT("0.6.0", "When another node was lost, which guests were on the other nodes before, and which were under "
                       "Proxmox VE's HA since then. "
                       "Written while that node is offline."),
        .decision = "0118",
        FATE(DROPPED, DROPPED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind policy_record_kind = {
        .path = OURS "resume.json",
        ABOUT("0.2.0", "How paused guests are resumed. Written under the lock `storaged-resume`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE,
        .restore = RESTORE_ALWAYS,
        .damage = "can't read {path}: " MSG(IT_IS_DAMAGED, "it is damaged"),
        .remedy = MSG(REMOVE_SET_POLICY_AGAIN, "remove it, then set the policy again"),
        .lock = "storaged-resume",
};

const RecordKind *const guest_record_kinds[] = {
        &stopped_node_record_kind,
        &double_use_record_kind,
        &saved_guest_record_kind,
        &unleased_guests_record_kind,
        &stored_definition_record_kind,
        &guest_run_record_kind,
        &volatile_guest_run_record_kind,
        &outage_pause_record_kind,
        &disk_removal_record_kind,
        &migration_record_kind,
        &export_record_kind,
        &definitions_record_kind,
        &superseded_record_kind,
        &rename_record_kind,
        &node_loss_record_kind,
        &policy_record_kind,
        NULL,
};
