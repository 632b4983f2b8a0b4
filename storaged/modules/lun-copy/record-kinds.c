/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-copy/record-kinds.h"

#include "core/job/record-table.h"

static const RecordKind freed_names_record_kind = {
        .path = OURS "freed-names.json",
        ABOUT("0.7.0", "When the names of logical volumes were last freed or renamed. Written afterwards, under the "
                       "lock `storaged-freed-names`."),
        .decision = "0170",
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind *const lun_copy_record_kinds[] = { &freed_names_record_kind, NULL };
