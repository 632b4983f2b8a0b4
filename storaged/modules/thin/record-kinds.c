/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/thin/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind temp_extension_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "loans/*.json",
        ABOUT("0.3.0", "A temporary extension or a lead of a thin disk. Written before the extension, and around a "
                       "pause of the guest."),
        FATE(WITH_STORAGE, KEPT),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
        .required = KEYS("volume"),
};

static int work_of_inflation(json_object *record, Work w, WorkList *list)
{
        w.object = WORK_TEXT(record, "volume");
        w.node = WORK_TEXT(record, "node");
        w.error = WORK_TEXT(record, "error");
        w.state = w.error ? WORK_STOPPED : WORK_PENDING;
        w.resume = "pvesm inflate {name}";
        w.undo = "pvesm inflate {name} --abort";
        return work_list_add(list, &w);
}

const RecordKind inflation_record_kind = {
        .path = OURS "inflations/*.json",
        ABOUT("0.6.0", "A thin disk that is being inflated. Written before the first step, and when a step fails."),
        .decision = "0150",
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME,
        .version = 1,
        .required = KEYS("volume", "node"),
        .remedy = MSG(REMOVE_RECORD_AND_INFLATE_AGAIN, "remove it, and repeat `pvesm inflate`"),
        WORK("inflate", work_of_inflation, 35),
        SETTLED(BY_ANY_NODE, "The node that has the volume active finishes it, or any node if the volume is free. The "
                             "guest can run meanwhile."),
};

const RecordKind *const thin_record_kinds[] = {
        &temp_extension_record_kind,
        &inflation_record_kind,
        NULL,
};
