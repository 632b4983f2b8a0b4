/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the records of the module `guest-claim`. */
#include "modules/guest-claim/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind double_use_record_kind = {
        .path = OURS "double-use/*.json",
        ABOUT("0.5.0", "The disks that two guests of Proxmox VE had when a node was upgraded."),
        .decision = "0012",
        .writer = WRITER_ANY_NODE,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .version = 1,
};

const RecordKind node_loss_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "lost-nodes/*.json",
        ABOUT("0.6.0", "When another node was lost, which guests were on the other nodes before, and which were under "
                       "Proxmox VE's HA since then. "
                       "Written while that node is offline."),
        .decision = "0118",
        FATE(DROPPED, DROPPED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind *const guest_claim_record_kinds[] = {
        &double_use_record_kind,
        &node_loss_record_kind,
        NULL,
};
