/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses the address of a portal, HOST:PORT or [IPv6]:PORT. The address is normalized, so that portals can be compared
 * and used as file names.
 */
#include <stdbool.h>

#include <storaged/error.h>

#define PORTAL_HOST_MAX 232

typedef struct Portal {
        char text[PORTAL_HOST_MAX + 16];
        char host[PORTAL_HOST_MAX];
        unsigned port;
        bool is_name; /* `host` is a host name, not an address */
} Portal;

/*
 * Parses a portal, with `port` as the default port. Returns -EINVAL if it is invalid. The parser does no I/O, and is
 * fuzzed because targets announce portals.
 */
int portal_parse(const char *text, unsigned port, Portal *ret);
/* Resolves the portal to its first address. May wait for a name server. */
int portal_resolve(const Portal *p, Portal *ret, struct storaged_error *err);
