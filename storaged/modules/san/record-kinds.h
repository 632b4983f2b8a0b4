/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the module `san` stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind setup_record_kind;
extern const RecordKind lun_removal_record_kind;
extern const RecordKind stray_devices_record_kind;
extern const RecordKind stray_extents_record_kind;
extern const RecordKind array_warnings_record_kind;
extern const RecordKind activation_skip_record_kind;
extern const RecordKind multipath_applied_record_kind;
extern const RecordKind multipath_wwids_record_kind;
extern const RecordKind lvm_devices_record_kind;
extern const RecordKind lost_paths_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const san_record_kinds[];
extern const RecordKind guest_lun_record_kind;
extern const RecordKind read_only_lun_record_kind;
