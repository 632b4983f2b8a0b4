/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `move` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind old_file_record_kind;
extern const RecordKind old_shared_file_record_kind;
extern const RecordKind move_record_kind;

/* Lists the module's record kinds, and ends with NULL. */
extern const RecordKind *const move_record_kinds[];
