/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind hook_event_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "hook-events/*.json",
        ABOUT("0.4.0", "An event that libvirt's hook could not deliver, because storaged was down."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind *const libvirt_record_kinds[] = {
        &hook_event_record_kind,
        NULL,
};
