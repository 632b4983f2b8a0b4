/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What has no effect in user.cfg. Pure; fuzzed. */
#include "access/users.h"
#include "base/ignored.h"

/* `u` is what users_parse() has made of that text. */
int users_check(const char *text, size_t len, const UserConfig *u, IgnoredLines *ignored);
