/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/network.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/try.h"

/* Parses an address, and maps IPv4 into IPv6. Returns the number of bits that the mapping prepends, or -EINVAL. */
static int parse_address(const char *text, uint8_t ret[static 16])
{
        if (inet_pton(AF_INET6, text, ret) == 1)
                return 0;
        memset(ret, 0, 10);
        memset(ret + 10, 0xff, 2);
        return inet_pton(AF_INET, text, ret + 12) == 1 ? 96 : -EINVAL;
}

/* Parses ADDRESS[/BITS]. Returns the length of the prefix, or -EINVAL. */
static int parse_network(const char *text, uint8_t ret[static 16])
{
        size_t len = strcspn(text, "/");
        char address[INET6_ADDRSTRLEN] = "";
        uint64_t bits;
        int offset;

        if (len >= sizeof(address))
                return -EINVAL;
        memcpy(address, text, len);
        offset = TRY(parse_address(address, ret));
        if (!text[len])
                return 128;
        return parse_u64(text + len + 1, &bits) < 0 || bits > 128u - (unsigned) offset ? -EINVAL : offset + (int) bits;
}

bool network_is_valid(const char *text)
{
        uint8_t address[16];

        return parse_network(text, address) >= 0;
}

static bool has_same_prefix(const uint8_t *a, const uint8_t *b, int bits)
{
        if (memcmp(a, b, (size_t) bits / 8) != 0)
                return false;
        return bits % 8 == 0 || (a[bits / 8] ^ b[bits / 8]) >> (8 - bits % 8) == 0;
}

bool networks_have(const StrList *networks, const char *address)
{
        uint8_t have[16], want[16];

        if (parse_address(address, have) < 0)
                return false;
        for (size_t i = 0; i < networks->n; i++) {
                int bits = parse_network(networks->items[i], want);

                if (bits >= 0 && has_same_prefix(have, want, bits))
                        return true;
        }
        return false;
}

static bool is_ipv4(const uint8_t address[static 16])
{
        static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };

        return memcmp(address, mapped, sizeof(mapped)) == 0;
}

/* Parses one end of a range, or a network such as "10/8". Returns the length of the prefix, or -EINVAL. */
static int parse_short_network(const char *text, size_t len, uint8_t ret[static 16])
{
        char part[64], full[sizeof(part) + 8];
        int address_len, dots = 0;

        for (; len > 0 && *text == ' '; len--)
                text++;
        while (len > 0 && text[len - 1] == ' ')
                len--;
        if (len >= sizeof(part))
                return -EINVAL;
        (void) snprintf(part, sizeof(part), "%.*s", (int) len, text);
        address_len = (int) strcspn(part, "/");
        for (int i = 0; i < address_len; i++)
                dots += part[i] == '.';
        const bool is_short = part[address_len] && !strchr(part, ':') && dots < 3;
        (void) snprintf(full, sizeof(full), "%.*s%.*s%s", address_len, part, is_short ? 2 * (3 - dots) : 0, ".0.0.0",
                        part + address_len);
        return parse_network(full, ret);
}

int network_range_has(const char *range, const char *address)
{
        const char *dash = strchrnul(range, '-');
        uint8_t have[16], first[16], last[16];
        int bits;

        if (str_eq(range, "all"))
                return 1;
        bits = TRY(parse_short_network(range, (size_t) (dash - range), first));
        if (*dash && (bits != 128 || parse_short_network(dash + 1, strlen(dash + 1), last) != 128))
                return -EINVAL;
        if (parse_address(address, have) < 0 || is_ipv4(have) != is_ipv4(first))
                return 0;
        if (*dash)
                return memcmp(first, have, 16) <= 0 && memcmp(have, last, 16) <= 0;
        return has_same_prefix(have, first, bits);
}

void network_get_origin(const char *address, uint8_t ret[static 16])
{
        int offset = parse_address(address, ret);

        if (offset <= 0)
                memset(ret + (offset < 0 ? 0 : 8), 0, offset < 0 ? 16 : 8);
}

/*
 * Parses an entry of X-Forwarded-For, to which some proxies add the port: 192.0.2.1:80, [2001:db8::1]:80. Leaves `ret`
 * untouched if the entry is not an address.
 */
static bool take_entry(const char *text, size_t len, char ret[static INET6_ADDRSTRLEN])
{
        char entry[2 * INET6_ADDRSTRLEN] = "", *p = entry;
        struct in6_addr a;

        if (len >= sizeof(entry))
                return false;
        memcpy(entry, text, len);
        p += strspn(p, " \t[");
        p[strcspn(p, strchr(p, ':') == strrchr(p, ':') ? " \t:" : " \t]")] = '\0';
        if (parse_address(p, a.s6_addr) < 0)
                return false;
        return IN6_IS_ADDR_V4MAPPED(&a) ? inet_ntop(AF_INET, a.s6_addr + 12, ret, INET6_ADDRSTRLEN)
                                        : inet_ntop(AF_INET6, &a, ret, INET6_ADDRSTRLEN);
}

void network_follow_proxies(const StrList *proxies, const char *chain, char address[static INET6_ADDRSTRLEN])
{
        for (size_t end = strlen(chain); networks_have(proxies, address);) {
                const char *comma = memrchr(chain, ',', end), *entry = comma ? comma + 1 : chain;

                if (!take_entry(entry, (size_t) (chain + end - entry), address) || !comma)
                        return;
                end = (size_t) (comma - chain);
        }
}
