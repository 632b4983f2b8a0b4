/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The sockets that the API listens on. */
#include <stdbool.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "base/paths.h"

typedef struct Listener {
        int fd;     /* owned */
        char *path; /* removed at the end; NULL if the socket was passed to us */
} Listener;

#define LISTENER_INIT        \
        (Listener)           \
        {                    \
                .fd = -EBADF \
        }

/* Takes `fd`; for -1 see api_server_new(). */
int listener_open(Listener *l, const Paths *paths, int fd, struct storaged_error *err);
/* A TCP socket on a numeric address. The address may appear later. */
int listener_open_tcp(Listener *l, const char *address, unsigned port, struct storaged_error *err);
/* Closes and removes what it owns. */
void listener_close(Listener *l);
