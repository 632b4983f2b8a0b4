/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's check of whether the storages could fence a node, and admit it again. */
#include "core/problem/doctor.h"

void check_fencing(Doctor *d);
