/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of the multipath settings, and of unfinished removals of LUNs. */
#include "core/problem/doctor.h"

void check_luns(Doctor *d);
