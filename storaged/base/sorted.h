/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Sorted lists of strings. Use them instead of strlist_has() in a loop over guests, volumes or leases. */
#include "base/str.h"

/* Returns whether the list has the string, which may be NULL. The list must have been sorted by strlist_sort(). */
bool sorted_has(const StrList *list, const char *text);
/* Sorts the list, and removes the strings that are repeated. */
void sorted_make_unique(StrList *list);
