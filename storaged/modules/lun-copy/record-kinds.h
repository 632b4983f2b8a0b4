/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/record.h"

extern const RecordKind *const lun_copy_record_kinds[];
