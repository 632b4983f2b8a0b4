/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha-state/record-kinds.h"

#include "core/job/record-table.h"

/* The flags of a record that has only one writer, which replaces the record if it is damaged. */
#define HA_NOTE .flags = (RECORD_NEWLINE | RECORD_DISPOSABLE | RECORD_HAS_MESSAGES)

const RecordKind ha_guest_record_kind = {
        .path = OURS "ha/guests/*.json",
        ABOUT("0.3.0", "A resource's owner and state. Written under the lock `storaged-ha`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE,
        .version = 1,
        .remedy = MSG(REMOVE_HA_LOOKS_GUEST_AGAIN, "remove it, and HA looks for the guest again"),
};

const RecordKind ha_definition_record_kind = {
        .path = OURS "ha/guests/*.xml",
        ABOUT("0.3.0", "A separate copy of a guest's definition. The guest's owner writes it under the lock "
                       "`storaged-ha`, but only while a member runs 0.6.0."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_OPAQUE,
};

const RecordKind ha_link_record_kind = {
        .path = OURS "ha/links/*.json",
        ABOUT("0.7.0", "The UUID and name of a resource's libvirt guest. Written under the lock `storaged-ha`."),
        .decision = "0230",
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
        .required = KEYS("uuid", "name"),
};

const RecordKind ha_profile_record_kind = {
        .path = OURS "ha/profiles/*.json",
        ABOUT("0.3.0", "The storages and memory that a guest needs. The guest's owner writes them under "
                       "the lock `storaged-ha`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        HA_NOTE,
};

const RecordKind ha_node_record_kind = {
        .path = OURS "ha/nodes/*.json",
        ABOUT("0.3.0", "A node's state. Written under the lock `storaged-ha`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE,
        .version = 1,
        .remedy = "power node '{name}' off, then remove it",
};

const RecordKind ha_report_record_kind = {
        .path = OURS "ha/reports/*.json",
        ABOUT("0.3.0", "What a node reports about its resources."),
        .writer = WRITER_ITS_NODE,
        FATE(DROPPED, REPLACED),
        HA_NOTE,
};

const RecordKind ha_mode_record_kind = {
        .path = OURS "ha/mode.json",
        ABOUT("0.3.0", "Whether HA is armed. Written under the lock `storaged-ha`."),
        .writer = WRITER_LOCK_HOLDER,
        FATE(DROPPED, REPLACED),
        .flags = RECORD_NEWLINE,
        .version = 1,
        .remedy = MSG(REMOVE_ARMS_HA, "remove it, which arms HA"),
};

const RecordKind ha_synced_record_kind = {
        .place = RECORD_ON_NODE,
        .path = "ha-definitions/*",
        ABOUT("0.3.0", "The definition that this node and the cluster last agreed on. Beside it are "
                       "definitions that HA has deleted or replaced (ID.xml), and outdated firmware "
                       "state (UUID)."),
        FATE(KEPT, KEPT),
        .flags = RECORD_OPAQUE,
};

const RecordKind *const ha_state_record_kinds[] = {
        &ha_guest_record_kind,  &ha_definition_record_kind, &ha_profile_record_kind,
        &ha_node_record_kind,   &ha_report_record_kind,     &ha_mode_record_kind,
        &ha_synced_record_kind, &ha_link_record_kind,       NULL,
};
