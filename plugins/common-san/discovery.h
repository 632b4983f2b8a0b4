/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Queries a SAN target without creating a lasting session: discovers its portals, and tests the login. */
#include "common-san/target.h"

/*
 * Asks a portal, given by its address, for the portals of the storage's target. *ret_here describes how to log in at
 * `p` itself. Fails only if the portal does not answer: a target may refuse discovery and still accept a login.
 */
int discovery_ask(const Target *t, const Portal *p, Offers *ret, Offer *ret_here, STORAGED_ERR);

/*
 * The plugin operations `scan` and `identify`. Each row of a scan has the target's name in `target`, and the list of
 * its portals in `portal`.
 */
int discovery_scan(const Target *t, storaged_scan_fn fn, void *userdata, STORAGED_ERR);
int discovery_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                       STORAGED_ERR);
