/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The configuration files that are too large to be read. These functions may be called in any thread. */
#include <stddef.h>

#include <storaged/error.h>

/*
 * Records whether a file has exceeded its maximum size of `limit` bytes. `result` is the result of reading it. If that
 * is -EFBIG, returns -EFBIG with a message that names the limit. Otherwise returns 0. `err` may be NULL.
 */
int oversize_note(const char *file, int result, size_t limit, struct storaged_error *err);
/* Calls `fn` with an error message for each file that was too large when it was last read. */
void oversize_each(void (*fn)(void *userdata, const char *file, const char *message), void *userdata);
