/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind notifications_record_kind = {
        .path = OURS "notifications.cfg",
        ABOUT("0.2.0", "The notification targets. Written under the lock `storaged-notifications`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_OPAQUE,
        .restore = RESTORE_ALWAYS,
        .lock = "storaged-notifications",
};

const RecordKind alarms_record_kind = {
        .path = OURS "alarms.json",
        ABOUT("0.2.0", "The cluster's alarms. Written under the lock `storaged-alarms`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_DISPOSABLE | RECORD_HAS_MESSAGES,
};

const RecordKind local_alarms_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "alarms.json",
        ABOUT("0.2.0", "This node's copy of the alarms."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE | RECORD_HAS_MESSAGES,
};

const RecordKind history_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "history/*",
        ABOUT("0.2.0", "A storage's usage over time, in the format `stdhist1`. Written in place, at most "
                       "once a minute."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
};

const RecordKind *const health_record_kinds[] = {
        &notifications_record_kind, &alarms_record_kind, &local_alarms_record_kind, &history_record_kind, NULL,
};
