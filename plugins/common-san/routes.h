/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The portals at which a storage should be logged in, and the state of each. */
#include "common-san/attempt.h"

#define ROUTES_MAX 64u

enum route_state {
        ROUTE_DOWN,
        ROUTE_UP,
        ROUTE_REFERRAL, /* a host name or a discovery portal, which only serves to find other portals */
};

typedef struct Route {
        Portal portal;
        enum route_state state;
        Attempt last;
} Route;

typedef VEC(Route) Routes;

void routes_deinit(Routes *routes);
/* Lists the storage's portals with their states. Never waits for the network. */
int routes_read(const Target *t, Routes *ret, STORAGED_ERR);
/* Stores the portals that `from` announces, so that the node finds them after a boot while `from` is down. */
void routes_remember(const Target *t, const Portal *from, const Offers *offers);

/* The following functions do no I/O. */
size_t routes_count(const Routes *routes, enum route_state state);
bool route_is_due(const Route *route, uint64_t now);
const char *route_get_cause(const Route *route);
/*
 * Describes the portals that are down, grouped by cause. Returns the most informative error, or 0 if no attempt has
 * failed.
 */
int routes_explain(const Routes *routes, char *ret, size_t size);
