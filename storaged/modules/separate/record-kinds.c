/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/separate/record-kinds.h"

#include "core/job/record-table.h"

static int work_of_separation(json_object *record, Work w, WorkList *list)
{
        const char *state = WORK_TEXT(record, "state");
        char resume[64];

        work_take_task(record, &w);
        w.object = WORK_TEXT(record, "node");
        w.node = WORK_TEXT(record, "runner");
        w.step = WORK_TEXT(record, "phase");
        w.since = json_get_int(record, "started", w.since);
        w.state = str_eq(state, "waiting") ? WORK_WAITING : WORK_STOPPED;
        if (str_eq(state, "running"))
                w.state = WORK_RUNNING;
        /*
         * While a node's separation from the cluster is waiting, suggest `pvesm separate status` instead of a phase.
         * Which phase comes next depends on the age of the last storage access test.
         */
        (void) snprintf(resume, sizeof(resume), "pvesm separate %.16s {name}",
                        w.state == WORK_WAITING || !w.step ? "status" : w.step);
        w.resume = resume;
        w.undo = json_get(json_get(record, "steps"), "leave") ? NULL : "pvesm separate abort {name}";
        return str_eq(state, "done") ? 0 : work_list_add(list, &w);
}

/* The RecordKind fields that a separation's journals in the cluster directory and on the node have in common. */
#define SEPARATION                                                        \
        .version = 1, .required = KEYS("node", "storage"),                \
        .damage = "the journal {path} is damaged, or of a newer release", \
        .remedy = MSG(RESTORE_OTHER_SIDE_COPY, "restore it from the other side's copy")

const RecordKind separation_record_kind = {
        .path = OURS "separate/*.json",
        ABOUT("0.2.0", "The journal of a separation. Written before each step."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_HAS_MESSAGES,
        /* Separating a node changes the cluster's votes, which briefly blocks writes, so wait this long. */
        .patience_s = 60,
        SEPARATION,
        WORK("separation", work_of_separation, 120),
        SETTLED(BY_COMMAND, "`pvesm separate` continues or aborts it."),
};

const RecordKind separation_copy_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "separate.json",
        ABOUT("0.2.0", "The journal of a separation, on the node that leaves."),
        FATE(KEPT, DROPPED),
        .flags = RECORD_HAS_MESSAGES,
        SEPARATION,
        WORK("separation", work_of_separation, 130),
        SETTLED(BY_COMMAND, "`pvesm separate` continues or aborts it when the node is back."),
};

const RecordKind isolation_record_kind = {
        .path = OURS "isolate/*",
        ABOUT("0.2.0", "What undoes a step of a node's isolation. Written before that step."),
        .writer = WRITER_ANY_NODE,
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
        &separation_record_kind,
        &separation_copy_record_kind,
        &isolation_record_kind,
        &local_isolation_record_kind,
        NULL,
};
