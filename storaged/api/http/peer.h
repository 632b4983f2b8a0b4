/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The other end of a connection: its user, and whether it still sends. */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/cleanup.h>
#include <systemd/sd-event.h>

typedef struct Peer Peer;

/* `fd` is borrowed. `on_change` is called when the peer has stopped sending. */
int peer_new(Peer **ret, sd_event *event, int fd, void (*on_change)(void *userdata), void *userdata);
Peer *peer_free(Peer *p);
DEFINE_CLEANUP(Peer *, peer_free)

/* "root@pam" for root and for the user that this daemon runs as (tests without root); NULL: not authorized. */
const char *peer_get_user(const Peer *p);
/* Calls `on_change` at the next input, too. False: there will be none. */
bool peer_await_input(Peer *p);
/* The peer has stopped sending. */
bool peer_has_ended(const Peer *p);
/* The peer has stopped sending and all input is read: a partial request stays partial. */
bool peer_is_exhausted(const Peer *p);
/* Shuts the connection down in both directions; the owner of the descriptor sees its end. */
void peer_drop(Peer *p);
/* Sends `text`, which may be empty, and ends the connection. Only if no answer has begun. */
void peer_dismiss(Peer *p, const char *text, size_t len);
