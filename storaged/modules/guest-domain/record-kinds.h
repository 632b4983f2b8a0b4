/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The records of the module `guest-domain`. */
#include "core/job/record.h"

extern const RecordKind saved_guest_record_kind;
extern const RecordKind stored_definition_record_kind;
extern const RecordKind guest_run_record_kind;
extern const RecordKind volatile_guest_run_record_kind;
extern const RecordKind disk_removal_record_kind;
extern const RecordKind superseded_record_kind;
extern const RecordKind rename_record_kind;
extern const RecordKind *const guest_domain_record_kinds[];
