/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* IP addresses and networks as text. Pure; fuzzed. */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

/* Returns whether the text has the form ADDRESS[/BITS]. */
bool network_is_valid(const char *text);
/* Whether one of the networks has this address. */
bool networks_have(const StrList *networks, const char *address);
/*
 * Whether an address is in a range as pveproxy writes it: "all", FIRST-LAST, or ADDRESS[/BITS], where an IPv4 address
 * may lack its trailing zeroes. Returns 1, 0, or -EINVAL for an invalid range.
 */
int network_range_has(const char *range, const char *address);
/* Reduces an address to what counts as one client: an IPv4 address or an IPv6 /64. An invalid address gives zeroes. */
void network_get_origin(const char *address, uint8_t ret[static 16]);
/*
 * Finds the real client's address behind trusted proxies. `chain` is the X-Forwarded-For header that `address` has
 * sent. As long as `address` is one of the `proxies`, it is replaced by the entry that this proxy has appended. Earlier
 * entries are not used, because they may be forged.
 */
void network_follow_proxies(const StrList *proxies, const char *chain, char address[static INET6_ADDRSTRLEN]);
