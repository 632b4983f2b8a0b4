/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses the failed health checks that an active storage lists in its status's reason, as "CODE: summary; CODE:
 * summary".
 */
#include <json-c/json.h>
#include <stdbool.h>

/* Appends {code, severity, summary, action?} for each check in any text. Returns how many are errors, or -ENOMEM.
 * Fuzzed. */
int reason_add_checks(const char *reason, json_object *findings);
/* Whether that health check says that guests can't write their disks, although the storage answers. */
bool reason_locks_guests_out(const char *code);
