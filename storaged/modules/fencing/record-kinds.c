/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/fencing/record-kinds.h"

#include "core/job/record-table.h"

const RecordKind host_ids_record_kind = {
        .path = OURS "host-ids",
        ABOUT("0.1.0", "The nodes' host IDs for sanlock. Written under the lock `storaged-vgs`."),
        FATE(KEPT, REPLACED),
        .flags = RECORD_NEWLINE,
        .restore = RESTORE_MISSING,
        .remedy = "write it again with each node's host_id of lvmlocal.conf: {\"n1\":1}",
        .lock = "storaged-vgs",
};

const RecordKind reservation_key_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "reservation-key",
        ABOUT("0.2.0", "This node's key for persistent reservations."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind idle_watchdog_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "idle-watchdog",
        ABOUT("0.5.0", "The watchdog that storaged has given up, and that may still run."),
        .decision = "0106",
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind fence_devices_record_kind = {
        .path = OURS "fence-devices.cfg",
        ABOUT("0.3.0", "The fence devices, with their passwords. Written under the lock "
                       "`storaged-fence-devices`."),
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
        /* Restore this file only on request, because an old device address may belong to another machine by now. */
        .restore = RESTORE_NAMED,
        .lock = "storaged-fence-devices",
};

const RecordKind device_failures_record_kind = {
        .place = RECORD_IN_RUN,
        .path = "fence-devices.json",
        ABOUT("0.3.0", "The fence devices that this node can't use. Written after each check."),
        FATE(DROPPED, DROPPED),
        .flags = RECORD_DISPOSABLE,
};

const RecordKind *const fencing_record_kinds[] = {
        &host_ids_record_kind,      &reservation_key_record_kind, &idle_watchdog_record_kind,
        &fence_devices_record_kind, &device_failures_record_kind, NULL,
};
