/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reports slow paths as problems, which raise the alarm `path-slow`. */
#include "core/problem/problem.h"

void problems_of_slow_paths(Problems *list);
