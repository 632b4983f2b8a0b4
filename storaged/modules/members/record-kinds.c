/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/members/record-kinds.h"

#include "core/job/record-table.h"

static int work_of_join(json_object *record, Work w, WorkList *list)
{
        w.step = WORK_TEXT(record, "step");
        w.error = WORK_TEXT(record, "failure");
        w.resume = "systemctl restart storaged";
        return work_list_add(list, &w);
}

/* Lists an unfinished renewal of the cluster's keys. The record's text is the name of the next step. */
static int work_of_renewal(json_object *record, Work w, WorkList *list)
{
        (void) record;
        w.object = "keys";
        return work_list_add(list, &w);
}

const RecordKind join_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "join.json",
        ABOUT("0.2.0", "The journal of an unfinished create or join. Written before each step."),
        FATE(KEPT, KEPT),
        .flags = RECORD_HAS_MESSAGES,
        .required = KEYS("corosync_conf"),
        .remedy = MSG(REMOVE_REPEAT_COMMAND_FORCE, "remove it, and repeat the command with --force"),
        WORK("join", work_of_join, 150),
        SETTLED(ON_RETURN, "The node continues when storaged starts."),
};

const RecordKind join_token_record_kind = {
        .path = OURS "join-tokens/*",
        ABOUT("0.2.0", "A token for joining, named by its hash. Spent under the lock "
                       "`file-corosync_conf`."),
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind renewal_record_kind = {
        .path = OURS "renewal",
        ABOUT("0.2.0", "The step of an unfinished renewal of the cluster's keys."),
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
        WORK("renewal", work_of_renewal, 170),
        SETTLED(BY_ANY_NODE, "The next node that gets the lock continues it."),
};

const RecordKind ring_key_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "corosync-key.new",
        ABOUT("0.2.0", "Corosync's next key, during a renewal."),
        FATE(DROPPED, RENEWED),
        .flags = RECORD_OPAQUE,
};

const RecordKind cluster_id_record_kind = {
        .path = OURS "cluster.id",
        ABOUT("0.2.0", "The cluster's identity, in the format `v1`. Written by clusterfs."),
        .writer = WRITER_ANY_NODE,
        FATE(RENEWED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind *const members_record_kinds[] = {
        &join_record_kind,     &join_token_record_kind, &renewal_record_kind,
        &ring_key_record_kind, &cluster_id_record_kind, NULL,
};
