/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Runs steps that may hang in the kernel, each in a child process with a timeout; if a child can't be killed, it is
 * abandoned.
 */
#include <stddef.h>
#include <stdint.h>

#include <storaged/error.h>

uint64_t work_now_ms(void);

/* Runs in the child: writes its output to `fd`; 0 or a negative errno. */
typedef int (*work_fn)(void *arg, int fd);
/* A piece of work. `result`: 0, the child's negative errno, or -ETIMEDOUT. */
typedef struct Work {
        work_fn fn;
        void *arg;
        int result;
        char *out; /* its output, NUL-terminated, to be freed; or NULL */
        size_t out_len;
        /* internal */
        int pid, fd;
        uint64_t end_ms;
} Work;
/* Runs at most `max` in parallel, each with its own timeout. -errno only if none could be started. */
int work_run(Work *works, size_t n, unsigned max, unsigned deadline_ms);
/* Writes to a file of sysfs in a child process. */
int work_write(const char *path, const char *text, unsigned deadline_ms, struct storaged_error *err);
