/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `ha-state` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind ha_guest_record_kind;
extern const RecordKind ha_definition_record_kind;
extern const RecordKind ha_link_record_kind;
extern const RecordKind ha_profile_record_kind;
extern const RecordKind ha_node_record_kind;
extern const RecordKind ha_report_record_kind;
extern const RecordKind ha_mode_record_kind;
extern const RecordKind ha_synced_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const ha_state_record_kinds[];
