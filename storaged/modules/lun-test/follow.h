/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Each node follows the journals: it writes to a LUN whose test is held, and cleans up after an interrupted test. */
#include "core/job/background-task.h"

extern const BackgroundTask lun_test_background_task;
