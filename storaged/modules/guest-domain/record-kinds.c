/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the records of the module `guest-domain`. */
#include "modules/guest-domain/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind saved_guest_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "saved/*.json",
        ABOUT("0.3.0", "The leases of a guest whose memory is saved. Written when the guest stops."),
        FATE(KEPT, KEPT),
        .remedy = "remove it, and boot the guest with `virsh start --force-boot`",
};

const RecordKind stored_definition_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "stored-definitions/*.json",
        ABOUT("0.4.0", "Which version of libvirt's definition last matched the running guest."),
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind guest_run_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "guest-runs/*.json",
        ABOUT("0.5.0", "A guest that has started, until storaged sees it end with a saved definition."),
        .decision = "0100",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind volatile_guest_run_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "unsaved-guest-runs/*.json",
        ABOUT("0.5.0", "Stands in for a record of `guest-runs` that could not be written to the disk."),
        .decision = "0100",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind disk_removal_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "disk-removals/*.json",
        ABOUT("0.7.0", "The unsafe disks that are being taken away from a running guest, and whether storaged has "
                       "paused the guest for that. Written before the pause."),
        .decision = "0100",
        FATE(KEPT, KEPT),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind superseded_record_kind = {
        .path = OURS "superseded/*.json",
        ABOUT("0.4.0", "Says that `guest recover` has replaced a node's definition of a guest. That "
                       "node removes the definition and the record. Written only while a member runs 0.6.0."),
        .writer = WRITER_ANY_NODE,
        FATE(WITH_NODE, REPLACED),
        .flags = RECORD_DISPOSABLE,
        .required = KEYS("node", "name", "uuid", "to"),
};

const RecordKind rename_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "renames/*.json",
        ABOUT("0.4.0", "A rename of a volume that guests must follow after a crash. Written before the "
                       "rename."),
        FATE(WITH_STORAGE, KEPT),
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
        .required = KEYS("volid"),
};

static const RecordKind disk_identities_record_kind = {
        .path = OURS "disk-identities.json",
        ABOUT("0.7.0", "The serial numbers of the last 4000 volumes, and which are copies of a guest's disk. Written "
                       "under the lock `storaged-disk-identities`."),
        .decision = "0055",
        .writer = WRITER_LOCK_HOLDER,
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
};

const RecordKind *const guest_domain_record_kinds[] = {
        &disk_identities_record_kind,
        &saved_guest_record_kind,
        &stored_definition_record_kind,
        &guest_run_record_kind,
        &volatile_guest_run_record_kind,
        &disk_removal_record_kind,
        &superseded_record_kind,
        &rename_record_kind,
        NULL,
};
