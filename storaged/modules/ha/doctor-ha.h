/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of the setup of high availability. */
#include "core/problem/doctor.h"

void check_ha(Doctor *d);
