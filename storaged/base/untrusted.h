/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Runs a program that parses an untrusted file. The program runs as a user who owns nothing, and gets the file as its
 * standard input.
 */
#include <storaged/plugin.h>

#define UNTRUSTED_PATH "/proc/self/fd/0" /* the input's path, for a program that opens the file itself */

/*
 * Runs a program like the host's proc_run(), with `fd` as its input, read from the start. `out` gets the standard
 * output, or is -1. If argv has UNTRUSTED_PATH, the file's group is changed meanwhile, so the file must be a temporary
 * one.
 */
int untrusted_run(const struct storaged_host *host, const char *const *argv, int fd, int out,
                  struct storaged_proc_result *ret, struct storaged_error *err);
