/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `members` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind join_record_kind;
extern const RecordKind join_token_record_kind;
extern const RecordKind renewal_record_kind;
extern const RecordKind ring_key_record_kind;
extern const RecordKind cluster_id_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const members_record_kinds[];
