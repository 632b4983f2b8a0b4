/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The records of the module `guest-control`. */
#include "core/job/record.h"

extern const RecordKind outage_pause_record_kind;
extern const RecordKind policy_record_kind;
extern const RecordKind *const guest_control_record_kinds[];
