/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/portal.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netdb.h>

#include "base/message.h"
#include "base/str.h"

static bool parse_port(const char *text, unsigned *ret)
{
        size_t n = strspn(text, "0123456789");

        if (n == 0 || n > 5 || text[n])
                return false;
        *ret = (unsigned) atoi(text);
        return true;
}

static bool normalize_host(Portal *p)
{
        int family = strchr(p->host, ':') ? AF_INET6 : AF_INET;
        struct in6_addr address;

        if (inet_pton(family, p->host, &address) == 1)
                return inet_ntop(family, &address, p->host, sizeof(p->host));
        p->is_name = true;
        for (char *c = p->host; *c; c++) {
                if (!isalnum((unsigned char) *c) && !strchr("-._", *c))
                        return false;
                *c = (char) tolower((unsigned char) *c);
        }
        return isalnum((unsigned char) p->host[0]);
}

int portal_parse(const char *text, unsigned port, Portal *ret)
{
        bool has_brackets = text[0] == '[', is_bare_ipv6 = strchr(text, ':') != strrchr(text, ':');
        const char *host = text + has_brackets, *rest;
        const char *port_separator = is_bare_ipv6 ? "" : ":";
        size_t n = strcspn(host, has_brackets ? "]" : port_separator);
        Portal p = { .port = port };

        if (n >= sizeof(p.host) || (has_brackets && !host[n]))
                return -EINVAL;
        memcpy(p.host, host, n);
        rest = host + n + has_brackets;
        if (*rest && (*rest != ':' || !parse_port(rest + 1, &p.port)))
                return -EINVAL;
        if (p.port == 0 || p.port > UINT16_MAX || !normalize_host(&p))
                return -EINVAL;
        (void) snprintf(p.text, sizeof(p.text), strchr(p.host, ':') ? "[%s]:%u" : "%s:%u", p.host, p.port);
        *ret = p;
        return 0;
}

DEFINE_CLEANUP(struct addrinfo *, freeaddrinfo)

int portal_resolve(const Portal *p, Portal *ret, struct storaged_error *err)
{
        AUTO(freeaddrinfop) struct addrinfo *a = NULL;
        char host[PORTAL_HOST_MAX];
        int r = getaddrinfo(p->host, NULL, &(struct addrinfo) { .ai_socktype = SOCK_STREAM }, &a);

        if (r != 0)
                return error_set(err, -EHOSTUNREACH, MSG(CANNOT_RESOLVE_NAME, "can't resolve the name (%s)"),
                                 gai_strerror(r));
        if (getnameinfo(a->ai_addr, a->ai_addrlen, host, sizeof(host), NULL, 0, NI_NUMERICHOST) != 0 ||
            portal_parse(host, p->port, ret) < 0)
                return error_set(err, -EHOSTUNREACH, MSG(NAME_NO_USABLE_ADDRESS, "the name has no usable address"));
        return 0;
}
