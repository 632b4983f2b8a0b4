/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The records of the module `guest-record`. */
#include "core/job/record.h"

extern const RecordKind domain_record_kind;
extern const RecordKind known_disks_record_kind;
extern const RecordKind *const guest_record_record_kinds[];
