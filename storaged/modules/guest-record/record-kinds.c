/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the records of the module `guest-record`. */
#include "modules/guest-record/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind domain_record_kind = {
        .path = OURS "domains/*.json",
        ABOUT("0.4.0", "A guest's definition, snapshots, checkpoints, UEFI variables, TPM state and autostart, with "
                       "its owner and epoch. The owner writes them under the lock `storaged-guest-UUID`, a second "
                       "after a new definition, and else within a minute."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .version = 1,
        .required = KEYS("node", "name", "xml"),
};

const RecordKind known_disks_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "known-disks/*.json",
        ABOUT("0.7.0", "The serial number and the disks of a guest's record when this node's definition last had those "
                       "disks."),
        .decision = "0230",
        FATE(KEPT, KEPT),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind *const guest_record_record_kinds[] = { &domain_record_kind, &known_disks_record_kind, NULL };
