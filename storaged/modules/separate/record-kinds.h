/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `separate` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind separation_record_kind;
extern const RecordKind separation_copy_record_kind;
extern const RecordKind isolation_record_kind;
extern const RecordKind local_isolation_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const separate_record_kinds[];
