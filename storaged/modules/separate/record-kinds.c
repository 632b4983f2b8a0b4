/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/separate/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind isolation_record_kind = {
        .path = OURS "isolate/*",
        ABOUT("0.2.0", "What undoes a step of a node's isolation. Written before that step."),
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE | RECORD_NESTED,
};

const RecordKind local_isolation_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "isolate/*",
        ABOUT("0.2.0", "What undoes the isolation on the node that leaves."),
        FATE(DROPPED, DROPPED),
        .flags = RECORD_OPAQUE,
};

const RecordKind *const separate_record_kinds[] = {
        &isolation_record_kind,
        &local_isolation_record_kind,
        NULL,
};
