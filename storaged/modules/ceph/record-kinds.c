/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ceph/record-kinds.h"

#include "core/job/record-table.h"

static int work_of_new_pool(json_object *record, Work w, WorkList *list)
{
        (void) record;
        w.step = "creating";
        w.resume = "pvesm ceph pool add {name}";
        return work_list_add(list, &w);
}

const RecordKind new_pool_record_kind = {
        .path = "priv/ceph/*.creating",
        ABOUT("0.1.0", "A pool that is being created. The worker writes it before the first change."),
        .writer = WRITER_ANY_NODE,
        FATE(KEPT, REPLACED),
        .flags = RECORD_OPAQUE,
        WORK("pool-creation", work_of_new_pool, 110),
        SETTLED(BY_COMMAND, "`pvesm ceph pool add` continues it on any node."),
};

const RecordKind blocklist_record_kind = {
        .path = OURS "blocklist/*.json",
        ABOUT("0.5.0", "An entry that storaged has put on Ceph's blocklist. The worker writes it before "
                       "it adds the entry."),
        .decision = "0060",
        .writer = WRITER_ANY_NODE,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind *const ceph_record_kinds[] = {
        &new_pool_record_kind,
        &blocklist_record_kind,
        NULL,
};
