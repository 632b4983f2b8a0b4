/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds this machine's fully qualified name. Debian keeps the host name short, and has the full name in /etc/hosts. We
 * don't ask DNS, because it may hang.
 */
#include "base/hostname.h"

#include <limits.h>
#include <netdb.h>
#include <resolv.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool take_if_full(const char *name, const char *host, char ret[static HOSTNAME_SIZE])
{
        size_t n = strlen(host);
        bool is_qualified = strncasecmp(name, host, n) == 0 && name[n] == '.' && name[n + 1];

        if (!is_qualified || strlen(name) >= HOSTNAME_SIZE)
                return false;
        (void) memcpy(ret, name, strlen(name) + 1);
        return true;
}

static bool find_in_hosts(const char *host, char ret[static HOSTNAME_SIZE])
{
        struct hostent storage, *entry;
        bool is_found = false;
        char buf[4096];
        int why;

        sethostent(0);
        while (!is_found && gethostent_r(&storage, buf, sizeof(buf), &entry, &why) == 0 && entry) {
                is_found = take_if_full(entry->h_name, host, ret);
                for (char **alias = entry->h_aliases; !is_found && *alias; alias++)
                        is_found = take_if_full(*alias, host, ret);
        }
        endhostent();
        return is_found;
}

void hostname_get_full(char ret[static HOSTNAME_SIZE])
{
        char host[HOST_NAME_MAX + 1] = "", searched[2 * HOSTNAME_SIZE];
        struct __res_state resolver = { 0 };

        (void) gethostname(host, sizeof(host) - 1);
        (void) memcpy(ret, host, sizeof(host));
        if (!host[0] || strchr(host, '.') || find_in_hosts(host, ret))
                return;
        if (res_ninit(&resolver) < 0)
                return;
        /* Append the first search domain, as Proxmox VE does. */
        (void) snprintf(searched, sizeof(searched), "%s.%s", host, resolver.defdname);
        if (resolver.defdname[0] != '.')
                (void) take_if_full(searched, host, ret);
        res_nclose(&resolver);
}
