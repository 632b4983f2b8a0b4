/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `thin` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind temp_extension_record_kind, inflation_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const thin_record_kinds[];
