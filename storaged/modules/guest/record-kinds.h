/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `guest` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind stopped_node_record_kind;
extern const RecordKind unleased_guests_record_kind;
extern const RecordKind migration_record_kind;
extern const RecordKind export_record_kind;
extern const RecordKind definitions_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const guest_record_kinds[];
