/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `ceph` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind new_pool_record_kind;
extern const RecordKind blocklist_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const ceph_record_kinds[];
