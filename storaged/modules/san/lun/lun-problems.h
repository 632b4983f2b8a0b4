/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The problems of this node's LUNs, and what they mean for the storages on them. These checks never wait. */
#include "core/config/config.h"
#include "core/problem/problem.h"

void problems_of_luns(Problems *list);
/*
 * Reports the problems of a storage's LUNs. `luns` has a row for each of them, or is NULL. Returns what is wrong with a
 * LUN that can't be used, or NULL.
 */
const char *problems_of_luns_below(Problems *list, const StorageConfig *s, json_object *luns);
