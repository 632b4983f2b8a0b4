/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Switches a stopped guest to the volumes that were restored for it. */
#include "modules/guest/inventory.h"
#include "modules/lun-copy/copy.h"

/* Finds a guest on any node. *ret is borrowed from `guests`, which the caller deinits in any case. */
int job_lun_copy_read_guest(Job *j, const char *name, Inventory *guests, const Guest **ret, struct storaged_error *err);
/* Refuses a guest whose disks can't be replaced now. */
int job_lun_copy_check_replace(Job *j, const LunCopy *copy, const Inventory *guests, const Guest *g,
                               struct storaged_error *err);
/* Checks the guest again, and switches all its disks in one write. `rows` is [{"replaces", "to", "path"}]. */
int job_lun_copy_replace(Job *j, const LunCopy *copy, const Guest *planned, json_object *rows,
                         struct storaged_error *err);
