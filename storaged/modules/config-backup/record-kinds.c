/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/config-backup/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind archive_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "backup/*.tar.gz",
        ABOUT("0.2.0", "The cluster directory before a separation or a restore. May be deleted."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind *const backup_record_kinds[] = {
        &archive_record_kind,
        NULL,
};
