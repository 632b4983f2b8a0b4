/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The records that a support report includes. */
#include "base/clock.h"
#include "base/macro.h"
#include "base/message.h"
#include "core/job/record-table.h"
#include "core/job/thread.h"
#include "modules/report/sources.h"
#include "wire/json-literal.h"

/*
 * The paths of the kinds, in the cluster directory or on a node. No kind here may hold a guest's definition.
 * tests/system/report/test_secrets.py has the reason for each kind that is left out.
 */
static const char *const included[] = {
        "guest-backups/*.json",
        "guest-restores/*.json",
        "leases/*",
        "loans/*.json",
        "lost-nodes/*.json",
        "marks/*.json",
        "removals/*.json",
        "renames/*.json",
        OURS "activation-skip/*",
        OURS "blocklist/*.json",
        OURS "declared-local/*",
        OURS "drains/*.json",
        OURS "fencing/node-*.json",
        OURS "fencing/state.json",
        OURS "group-users/*.json",
        OURS "ha/guests/*.json",
        OURS "ha/mode.json",
        OURS "ha/nodes/*.json",
        OURS "holds/*.json",
        OURS "inflations/*.json",
        OURS "leases/*",
        OURS "leaving/*",
        OURS "lun-tests/*.json",
        OURS "luns/*",
        OURS "managed/*",
        OURS "marks/*.json",
        OURS "resume.json",
        OURS "running/*.json",
        OURS "setups/*.json",
        OURS "shared-disks/*.json",
        OURS "stopped/*",
        OURS "tickets/*",
        OURS "twins.json",
        OURS "vg-stray/*.json",
};

typedef struct Reading {
        const Paths *paths;
        enum record_place place;
        unsigned timeout_s;
        json_object *by_kind; /* {path of the kind: {name: record}} */
} Reading;

static bool is_included(const RecordKind *kind)
{
        for (size_t i = 0; i < ELEMENTSOF(included); i++)
                if (str_eq(included[i], kind->path))
                        return true;
        return false;
}

/* The text of a file that is not valid JSON could be anything, so it is left out. */
static json_object *entry_to_json(const RecordKind *kind, const RecordEntry *entry)
{
        if (entry->data)
                return json_object_get(entry->data);
        return json_string(kind->flags & RECORD_OPAQUE ? "exists" : "damaged");
}

static int read_kind(Reading *reading, const RecordKind *kind, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList list = { 0 };
        json_object *by_name = json_empty_object();
        int r = record_list(reading->paths, kind, &list, err);

        VEC_EACH (entry, &list)
                JSON_SET(by_name, J_VALUE(entry->name ?: "", entry_to_json(kind, entry)));
        JSON_SET(reading->by_kind, J_VALUE(kind->path, by_name));
        return r;
}

static int read_records(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        Reading *reading = data;
        uint64_t deadline = clock_usec(CLOCK_MONOTONIC) + reading->timeout_s * USEC_PER_SEC;
        int r = 0;

        RECORD_KIND_EACH (kind) {
                if (kind->place != reading->place || !is_included(kind))
                        continue;
                if (*is_ending || clock_usec(CLOCK_MONOTONIC) > deadline)
                        return error_set(err, -ETIMEDOUT, MSG(REPORT_NO_ANSWER, "no answer within %u s"),
                                         reading->timeout_s);
                if (read_kind(reading, kind, err) < 0)
                        r = err->code;
        }
        return r;
}

int job_report_add_records(Job *j, Report *report, enum record_place place, const char *folder,
                           struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *by_kind = json_empty_object();
        Reading reading = { &job_get_core(j)->paths, place, report->timeout_s, by_kind };
        int r = job_thread(j, "reading records", read_records, &reading, &why);

        report_add(report, folder, "records.json", "Leases and other stored state, by kind of record", by_kind,
                   r < 0 ? why.text : NULL);
        return job_check_stop(j, err);
}
