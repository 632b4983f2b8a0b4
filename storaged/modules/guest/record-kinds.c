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
        .decision = "0079",
        .writer = WRITER_ITS_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind unleased_guests_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "unleased-guests.json",
        ABOUT("0.4.0", "The files of guests that have no volume. The hook reads them while "
                       "storaged is down."),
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

const RecordKind *const guest_record_kinds[] = {
        &stopped_node_record_kind, &unleased_guests_record_kind, &migration_record_kind,
        &export_record_kind,       &definitions_record_kind,     NULL,
};
