/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/record-kinds.h"

#include "core/job/record-table.h"

/* The flags of a record that has only one writer, which replaces the record if it is damaged. */
#define HA_NOTE .flags = (RECORD_NEWLINE | RECORD_DISPOSABLE | RECORD_HAS_MESSAGES)

const RecordKind ha_heartbeat_record_kind = {
        .path = OURS "ha/beats/*.json",
        ABOUT("0.3.0", "A node's heartbeat. Stored only until all nodes get heartbeats from clusterfs."),
        .writer = WRITER_ITS_NODE,
        FATE(DROPPED, REPLACED),
        HA_NOTE,
};

const RecordKind *const ha_record_kinds[] = {
        &ha_heartbeat_record_kind,
        NULL,
};
