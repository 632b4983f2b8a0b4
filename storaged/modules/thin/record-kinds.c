/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/thin/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind temp_extension_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "loans/*.json",
        ABOUT("0.3.0", "A temporary extension of a thin disk. Written before the extension, and around a "
                       "pause of the guest."),
        FATE(WITH_STORAGE, KEPT),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
        .required = KEYS("volume"),
};

const RecordKind *const thin_record_kinds[] = {
        &temp_extension_record_kind,
        NULL,
};
