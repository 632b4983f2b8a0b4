/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Programs that parse a file from outside run as a user who owns nothing, and get the file as their standard input. */
#include <storaged/plugin.h>

#define UNTRUSTED_PATH "/proc/self/fd/0" /* in argv, for a program that wants to open the file itself */

/*
 * Like the host's proc_run(), with `fd` read from its start. `out`: for stdout, or -1. With UNTRUSTED_PATH the file's
 * group is changed meanwhile, so it must be a temporary.
 */
int untrusted_run(const struct storaged_host *host, const char *const *argv, int fd, int out,
                  struct storaged_proc_result *ret, struct storaged_error *err);
