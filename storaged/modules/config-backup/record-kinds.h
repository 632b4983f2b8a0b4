/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `config-backup` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind archive_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const backup_record_kinds[];
