/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the records of the module `guest-control`. */
#include "modules/guest-control/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind outage_pause_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "outage-pauses/*.json",
        ABOUT("0.7.0", "Says that storaged has paused a guest, for a lost LUN or a pvmove. Written before the pause."),
        .decision = "0055",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind policy_record_kind = {
        .path = OURS "resume.json",
        ABOUT("0.2.0", "How paused guests are resumed. Written under the lock `storaged-resume`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE,
        .restore = RESTORE_ALWAYS,
        .damage = "can't read {path}: " MSG(IT_IS_DAMAGED, "it is damaged"),
        .remedy = MSG(REMOVE_SET_POLICY_AGAIN, "remove it, then set the policy again"),
        .lock = "storaged-resume",
};

const RecordKind *const guest_control_record_kinds[] = {
        &outage_pause_record_kind,
        &policy_record_kind,
        NULL,
};
