/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `health` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind notifications_record_kind;
extern const RecordKind alarms_record_kind;
extern const RecordKind local_alarms_record_kind;
extern const RecordKind history_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const health_record_kinds[];
