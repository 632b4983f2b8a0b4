/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `snapshot` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind snapshot_record_kind;
extern const RecordKind snapshot_firmware_record_kind;

/* Lists the module's record kinds, and ends with NULL. */
extern const RecordKind *const snapshot_record_kinds[];
