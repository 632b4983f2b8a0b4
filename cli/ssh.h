/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs a command on another machine as root, with the administrator's own ssh, which may ask for a password. */
#include "base/str.h"

typedef struct SshCall {
        const char *host, *command;
        const char *input; /* the command's standard input; or NULL */
        const char *port;  /* or NULL */
} SshCall;

/*
 * Appends the lines of the command's output to `ret`. Only the last `n_lines` are its result, because a login script
 * may print others. Returns 0, or an exit code after an error message.
 */
int ssh_run(const SshCall *call, size_t n_lines, StrList *ret);
