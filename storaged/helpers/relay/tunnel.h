/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One TLS connection between two relays, and the local socket whose bytes it carries. Everything here blocks. */
#include <gnutls/gnutls.h>
#include <stdbool.h>
#include <storaged/error.h>

typedef struct TunnelKeys {
        gnutls_certificate_credentials_t own;
        gnutls_datum_t peer; /* the only certificate that is accepted, as DER */
} TunnelKeys;

/* Loads the certificates and the key from PEM. They last as long as the process. */
int tunnel_keys_load(TunnelKeys *ret, const char *cert, const char *key, const char *peer, struct storaged_error *err);

typedef struct Tunnel {
        int far, near; /* `far` is the TCP socket, and `near` the Unix socket; the tunnel owns both */
        gnutls_session_t session;
} Tunnel;

void tunnel_deinit(Tunnel *t);
int tunnel_shake_hands(Tunnel *t, const TunnelKeys *keys, bool is_server, struct storaged_error *err);
/* Send or receive exactly `size` bytes over the TLS connection. */
bool tunnel_send(Tunnel *t, const void *data, size_t size);
bool tunnel_receive(Tunnel *t, void *data, size_t size);
/*
 * Copies in both directions until both have ended. With `uuid`, the other relay may only send libvirt's calls for a
 * migration of that guest; -EPERM if it sends another.
 */
int tunnel_run(Tunnel *t, const char *uuid, struct storaged_error *err);
