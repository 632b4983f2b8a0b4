/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This machine's name with its domain. */

#define HOSTNAME_SIZE 256

/*
 * Gets the fully qualified host name from local files only. The result is the bare host name if no domain is known, and
 * "" if there is no host name.
 */
void hostname_get_full(char ret[static HOSTNAME_SIZE]);
