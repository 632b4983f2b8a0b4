/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The records of the module `guest-claim`. */
#include "core/job/record.h"

extern const RecordKind double_use_record_kind;
extern const RecordKind node_loss_record_kind;
extern const RecordKind *const guest_claim_record_kinds[];
