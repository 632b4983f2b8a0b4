/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of the nodes that have to extend thin disks. */
#include "core/problem/doctor.h"

void check_thin_nodes(Doctor *d);
