/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/drain/record-kinds.h"

#include "base/try.h"
#include "core/job/record-table.h"

static bool is_drain(json_object *record)
{
        return json_count_rows(json_get(record, "to")) > 0;
}

static int work_of_drain(json_object *record, Work w, WorkList *list)
{
        AUTO(strbuf_deinit) StrBuf resume = STRBUF_INIT;

        strbuf_adds(&resume, "pvesm drain {name} --to ");
        JSON_EACH (target, json_get(record, "to"))
                strbuf_addf(&resume, "%s%s", target_i > 0 ? "," : "", json_object_get_string(target) ?: "");
        strbuf_adds(&resume, json_get_bool(record, "partial", false) ? " --partial" : "");
        strbuf_adds(&resume, json_get_bool(record, "drop_snapshots", false) ? " --drop-snapshots" : "");
        work_take_task(record, &w);
        w.node = WORK_TEXT(record, "node");
        w.step = json_get_bool(record, "emptied", false) ? "disabling" : "moving";
        w.state = str_eq(WORK_TEXT(record, "state"), "stopped") ? WORK_STOPPED : WORK_RUNNING;
        w.resume = resume.data;
        w.undo = "pvesm undrain {name}";
        TRY(strbuf_error(&resume));
        return work_list_add(list, &w);
}

const RecordKind drain_record_kind = {
        .path = OURS "drains/*.json",
        ABOUT("0.2.0", "The state of a drain. Written under the lock `storaged-drains`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_HAS_MESSAGES,
        .version = 1,
        .name_key = "storage",
        .required = KEYS("user", "node", "upid", "state"),
        .is_valid = is_drain,
        .damage = "storage '{name}': " MSG(RECORD_DRAIN_DAMAGED, "the record of its drain is damaged"),
        .remedy = "run 'pvesm undrain {name}' and drain it again",
        WORK("drain", work_of_drain, 80),
        SETTLED(BY_COMMAND, "`pvesm drain` continues it. The disk that was being moved is settled like any move."),
};

const RecordKind *const drain_record_kinds[] = { &drain_record_kind, NULL };
