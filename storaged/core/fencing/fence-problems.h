/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the doctor and the alarms say about fencing. */
#include "core/problem/problem.h"

void problems_of_fences(Problems *list);
