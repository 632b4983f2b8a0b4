/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `guest` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind stopped_node_record_kind;
extern const RecordKind double_use_record_kind;
extern const RecordKind saved_guest_record_kind;
extern const RecordKind unleased_guests_record_kind;
extern const RecordKind stored_definition_record_kind;
extern const RecordKind guest_run_record_kind;
extern const RecordKind volatile_guest_run_record_kind;
extern const RecordKind disk_removal_record_kind;
extern const RecordKind outage_pause_record_kind;
extern const RecordKind migration_record_kind;
extern const RecordKind export_record_kind;
extern const RecordKind definitions_record_kind;
extern const RecordKind superseded_record_kind;
extern const RecordKind rename_record_kind;
extern const RecordKind node_loss_record_kind;
extern const RecordKind policy_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const guest_record_kinds[];
