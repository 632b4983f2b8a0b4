/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pauses and resumes a guest. storaged-guest and storaged-libvirt have the same operations:
 *
 *   state    → {"status": running, paused, io-error, or another word}
 *   suspend
 *   resume   if its status is "from" → {"status"} before that; "migrating" if a migration forbids it
 *
 * With the "vmid" of a guest of Proxmox VE, resume may also answer "saving". With "release", it leads the guest out of
 * finish-migrate, and must be repeated while it answers "releasing".
 */
#include "helpers/guest/qmp.h"

int control_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err);
/* Whether the "status" of query-migrate, which may be NULL, is that of an active migration. */
bool control_is_migrating(const char *status);
