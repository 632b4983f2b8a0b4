/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the LUNs for which the administrator has set no_path_retry. We must not set it for such a LUN, because our
 * value would overrule the administrator's.
 */
#include <stdbool.h>

/*
 * Whether a section of `conf` other than the defaults sets no_path_retry for the LUN. An empty vendor and product match
 * any array. Pure.
 */
bool queueing_is_set(const char *conf, const char *wwid, const char *vendor, const char *product);
/* The no_path_retry that `conf` has for that array, or 0 unless it is a number. Pure. */
long queueing_get_of_array(const char *conf, const char *vendor, const char *product);
