/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's identifier of this boot. */

#define BOOT_ID_SIZE 40

/* Reads the boot id. Returns 0 or a negative errno. */
int boot_id_read(char ret[static BOOT_ID_SIZE]);
