/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reports that storaged was about to store a record that breaks one of its rules. That is always a bug in storaged, and
 * never bad input. The caller must not write the record: docs/dev/decisions/0012-leases-and-tickets.md.
 */
#include <storaged/error.h>

/*
 * Logs that `object` breaks `rule`, and returns -ENOTRECOVERABLE with a message. If the environment variable
 * STORAGED_ABORT_ON_BUG is set, as it is in all tests, it aborts the process instead.
 */
int invariant_refuse(const char *object, const char *rule, struct storaged_error *err);
