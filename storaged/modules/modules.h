/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The modules that this program was built with. */

/* Registers the core, the API and every module. */
void modules_register_all(void);
