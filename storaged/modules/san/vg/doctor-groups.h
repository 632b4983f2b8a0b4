/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of shared volume groups. */
#include "core/problem/doctor.h"

void check_group_protection(Doctor *d);
