/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `fencing` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind fenced_record_kind;
extern const RecordKind host_ids_record_kind;
extern const RecordKind reservation_key_record_kind;
extern const RecordKind keyed_groups_record_kind;
extern const RecordKind idle_watchdog_record_kind;
extern const RecordKind fence_devices_record_kind;
extern const RecordKind device_failures_record_kind;
extern const RecordKind fence_login_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const fencing_record_kinds[];
