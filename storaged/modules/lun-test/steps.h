/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The steps of a test, from its first write to its result. Their data is a LunTest. */
#include "core/job/steps.h"

#define LUN_TEST_STEP_AFTER_HOLD "after-hold"

/* No step is undone by itself, and none is resumed after a crash: clean-up.h removes whatever they have left. */
extern const Procedure lun_test_procedure;
