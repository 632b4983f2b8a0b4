/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs a function in a child process, which can end at any point without leaving locks or memory behind. */
#include <stddef.h>

typedef void (*ChildFn)(const void *input, void *result);

/*
 * Calls `fn` in a child process, and waits for it without a timeout. What `fn` writes to the `size` bytes of `result`
 * is copied back. Returns a negative errno only if no child could be started.
 *
 * The two processes die together: if the child crashes or is killed, so is the caller.
 */
int child_run(ChildFn fn, const void *input, void *result, size_t size);
/* Ends the child as if `fn` had returned. Only `fn` and what it calls may use this. */
void child_end(void) __attribute__((noreturn));
/* Ends the child after that many seconds, wherever the child is then. A value of 0 cancels the timer. */
void child_end_after(unsigned seconds);
