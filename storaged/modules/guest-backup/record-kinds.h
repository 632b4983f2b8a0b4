/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The records of the module `guest-backup`. */
#include "core/job/record.h"

extern const RecordKind guest_backup_record_kind, guest_restore_record_kind;
extern const RecordKind *const guest_backup_record_kinds[];
