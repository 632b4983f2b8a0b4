/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A stream of differences: reads and writes its descriptor, counts bytes, and pauses the watch meanwhile. */
#include "rbd/store.h"

#define PIPE_CHUNK (4u << 20)  /* size of an object of an image */
#define PIPE_GRAIN (64u << 10) /* unit in which zeroes are detected */

typedef struct Pipe {
        RbdStore *store;
        int fd;               /* borrowed */
        uint64_t done, total; /* for the progress; total 0: unknown */
        char *buf;            /* PIPE_CHUNK bytes */
} Pipe;

/* Also switches the connection to the longer timeouts for streams. */
int pipe_init(Pipe *p, RbdStore *s, int fd, STORAGED_ERR);
void pipe_deinit(Pipe *p);
int pipe_write(Pipe *p, const void *data, size_t n, STORAGED_ERR);
/* Reads exactly n bytes; -EIO if the stream ends early. */
int pipe_read(Pipe *p, void *to, size_t n, STORAGED_ERR);
bool pipe_is_zero(const char *data, size_t n);
