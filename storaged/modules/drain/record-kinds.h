/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `drain` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind drain_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const drain_record_kinds[];
