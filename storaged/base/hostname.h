/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This machine's name with its domain. */

#define HOSTNAME_SIZE 256

/* Without a known domain it is the bare host name, and "" if there is none. Reads local files only. */
void hostname_get_full(char ret[static HOSTNAME_SIZE]);
