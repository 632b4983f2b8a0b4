/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where the HTTPS port for users listens. */
#include <netinet/in.h>

#include "api/http/listen.h"
#include "api/http/pveproxy.h"
#include "base/str.h"

typedef struct HttpsPortOptions {
        enum { HTTPS_PORT_DEFAULT, HTTPS_PORT_OFF, HTTPS_PORT_GIVEN } mode;
        char address[INET6_ADDRSTRLEN]; /* "" means all addresses */
        unsigned port;                  /* 0 means any free port */
        const char *web_dir;
        const char *trusted_proxies; /* addresses and networks, separated by commas; or NULL */
} HttpsPortOptions;

/* Parses "off", "PORT", "IPV4:PORT" or "[IPV6]:PORT". Returns -EINVAL for anything else. */
int https_port_parse(HttpsPortOptions *o, const char *text);
/* Reads o->trusted_proxies. */
int https_port_get_proxies(const HttpsPortOptions *o, StrList *ret, struct storaged_error *err);
/*
 * Opens the HTTPS listener, and writes "ADDRESS PORT" to <run>/https. Leaves `l` closed if the port is disabled, or if
 * the default port can't be used. Only the default port reads `limits`, and obeys them.
 */
int https_port_listen(Listener *l, const Paths *paths, const HttpsPortOptions *o, ProxyLimits *limits,
                      struct storaged_error *err);
