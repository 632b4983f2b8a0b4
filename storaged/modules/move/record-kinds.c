/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/record-kinds.h"

#include "base/try.h"
#include "core/job/record-table.h"

static bool is_move(json_object *journal)
{
        JSON_EACH (disk, json_get(journal, "disks"))
                if (!json_get_string(disk, "from") || !json_get_string(disk, "id"))
                        return false;
        return json_count_rows(json_get(journal, "disks")) > 0;
}

static int work_of_move(json_object *record, Work w, WorkList *list)
{
        w.step = WORK_TEXT(record, "state");
        JSON_EACH (disk, json_get(record, "disks")) {
                w.object = WORK_TEXT(disk, "from");
                TRY(work_list_add(list, &w));
        }
        return 0;
}

const RecordKind old_file_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "old-files/*.json",
        ABOUT("0.4.0", "A local file that a guest has left for a volume. Void once that file changes."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind old_shared_file_record_kind = {
        .path = OURS "old-files/*.json",
        ABOUT("0.4.0", "A file on a shared storage that a guest has left for a volume. Void once "
                       "that file changes."),
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind move_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "moves/*.json",
        ABOUT("0.2.0", "The journal of a move. Written before each step."),
        FATE(KEPT, KEPT),
        .flags = RECORD_NEWLINE | RECORD_HAS_MESSAGES,
        .version = 1,
        .required = KEYS("id", "state"),
        .is_valid = is_move,
        .remedy = MSG(VOLUMES_STAY_MARKED_SEE_MOVE_LIST, "its volumes stay marked, see `pvesm move list`"),
        WORK("move", work_of_move, 50),
        SETTLED(ON_RETURN,
                "The node cleans up. The marks of shared volumes say what the other nodes have settled meanwhile."),
};

const RecordKind *const move_record_kinds[] = {
        &old_file_record_kind,
        &old_shared_file_record_kind,
        &move_record_kind,
        NULL,
};
