/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/record.h"

extern const RecordKind lun_test_record_kind, lun_test_result_record_kind;
extern const RecordKind *const lun_test_record_kinds[];
