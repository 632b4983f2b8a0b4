/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's check of whether the storages could fence a node, and admit it again. */
#include "core/problem/doctor.h"

void check_fencing(Doctor *d);
/*
 * Checks one shared storage for a command, whether or not HA is used. Returns whether the storage can fence.
 * `j` is the doctor's job, or a part of it.
 */
bool check_fencing_of(Doctor *d, Job *j, const char *storage);
