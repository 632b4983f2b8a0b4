/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pauses and resumes a guest. storaged-guest and storaged-libvirt have the same operations:
 *
 *   state    → {"status": running, paused, io-error, or another word}
 *   suspend
 *   resume   if its status is "from" → {"status"} before that; "migrating" if a migration forbids it
 */
#include "helpers/guest/qmp.h"

int control_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err);
