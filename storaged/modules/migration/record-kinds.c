/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind autostart_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "autostart.json",
        ABOUT("0.3.0", "Which guests were started in this boot. Written before and after each start."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind *const migration_record_kinds[] = {
        &autostart_record_kind,
        NULL,
};
