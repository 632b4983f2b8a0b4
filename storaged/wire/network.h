/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* IP addresses and networks as text. Pure; fuzzed. */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

/* ADDRESS[/BITS] */
bool network_is_valid(const char *text);
/* Whether one of the networks has this address. */
bool networks_have(const StrList *networks, const char *address);
/* What counts as one client: an IPv4 address, or an IPv6 /64. All zeroes if it is no address. */
void network_get_origin(const char *address, uint8_t ret[static 16]);
/*
 * `address` has sent `chain`, a value of X-Forwarded-For. While it is one of the `proxies`, it is replaced by the
 * entry that this proxy has appended. What stands before that, anybody may have written.
 */
void network_follow_proxies(const StrList *proxies, const char *chain, char address[static INET6_ADDRSTRLEN]);
