/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses the failed health checks that an active storage lists in its status's reason, as "CODE: summary; CODE:
 * summary".
 */
#include <json-c/json.h>
#include <stdbool.h>

/*
 * Appends {code, severity, summary, action?} to `findings` for each health check in `reason`, which may be any text.
 * Returns the number of errors among them, or -ENOMEM. This parser is fuzz-tested.
 */
int reason_add_checks(const char *reason, json_object *findings);
/* Whether that health check says that guests can't write their disks, although the storage answers. */
bool reason_locks_guests_out(const char *code);
/* Returns the advice for a health check in the status, or NULL. */
const char *reason_find_remedy(const char *code);
