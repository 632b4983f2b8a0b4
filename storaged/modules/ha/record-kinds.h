/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `ha` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind ha_heartbeat_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const ha_record_kinds[];
