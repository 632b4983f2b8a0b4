/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which guests a problem concerns. */
#include "base/str.h"
#include "core/core.h"

/*
 * Adds "affects", the list of affected guests, to each row of `answer` that reports a storage's problem, and replies
 * with the result. `answer` has rows of the cluster's status or of the doctor, or is Ceph's health.
 */
void affects_add(Core *c, json_object *answer, reply_fn fn, void *userdata);
/*
 * Appends what became of the guests of an offline node, if that is known. The text names all guests, regardless of the
 * user's privileges.
 */
void job_affects_describe(Job *j, const char *lost, StrBuf *text);
