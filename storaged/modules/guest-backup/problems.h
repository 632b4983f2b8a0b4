/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reports the guests whose backup is overdue, and the backup jobs that can't do what they say. */
#include "core/problem/problem.h"

void problems_of_backups(Problems *list);
