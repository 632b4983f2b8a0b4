/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the recorded fences true: checks them against the storages, restores them, and extends them to new storages. */
#include "core/core.h"

/* Makes sure that the fences are checked, as is needed while the record has any. The check then repeats itself. */
void recheck_schedule(Core *c, bool is_urgent);
