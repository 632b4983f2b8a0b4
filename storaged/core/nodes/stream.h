/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Streams of exports and imports between two nodes. The receiving side offers a socket under a token; the node that has
 * the data sends it to that token, as the body of one request.
 */
#include "core/core.h"

#define STREAM_TOKEN_SIZE 33

typedef struct Streams Streams;

int streams_new(Streams **ret, Core *c);
Streams *streams_free(Streams *s);
DEFINE_CLEANUP(Streams *, streams_free)

/* 128 random bits as hexadecimal digits. */
void stream_make_token(char ret[static STREAM_TOKEN_SIZE]);
/* Connects to a client's socket without blocking. *ret is non-blocking; the caller closes it. */
int stream_connect(const char *path, int *ret, struct storaged_error *err);
/*
 * Data that arrives for this token goes to `fd`, which is closed by this module if this succeeds. The offer expires if
 * no data comes.
 */
int stream_offer(Core *c, const char *token, int fd);
/* Returns the socket that was offered; the caller closes it. -ENOENT: there is none. */
int stream_claim(Core *c, const char *token);
/* Sends the data of `fd` to that token on that node, and then closes `fd`, if this succeeds. */
int stream_send(Core *c, const char *node, const char *token, int fd, struct storaged_error *err);
/* A connected pair: *ret_worker is blocking, for a worker; *ret_ours is not. */
int stream_pair(int *ret_worker, int *ret_ours);
/* Streams that this node sends or expects. One that it receives is a request. */
unsigned streams_count(const Streams *s);
