/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/problem/problem.h"

extern const ProblemCheck problem_checks[]; /* name NULL ends */
