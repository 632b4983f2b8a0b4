/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the lines of user.cfg that have no effect. Pure; fuzzed. */
#include "access/users.h"
#include "base/ignored.h"

/* Adds the ineffective lines to `ignored`. `u` is the result of users_parse() for that text. */
int users_check(const char *text, size_t len, const UserConfig *u, IgnoredLines *ignored);
