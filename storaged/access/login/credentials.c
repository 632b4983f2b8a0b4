/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login/credentials.h"

#include "base/str.h"

/*
 * Finds a value in a header of the form "NAME=VALUE; NAME=VALUE". A blank may stand for the equals sign, as in other
 * authorization schemes.
 */
static bool find_value(const char *header, const char *name, Slice *ret)
{
        for (const char *p = header; p; p = strchr(p, ';')) {
                const char *rest;
                Slice value;

                p += strspn(p, "; \t");
                rest = str_skip(p, name);
                if (!rest || (*rest != '=' && *rest != ' '))
                        continue;
                value = (Slice) { rest + 1, strcspn(rest + 1, "; \t") };
                if (value.len >= 2 && value.data[0] == '"' && value.data[value.len - 1] == '"')
                        value = (Slice) { value.data + 1, value.len - 2 };
                if (value.len > 0) {
                        *ret = value;
                        return true;
                }
        }
        return false;
}

CredentialsKind credentials_find(const char *cookie, const char *authorization, Slice *ret)
{
        /*
         * Prefer our own cookie. Cookies are not specific to a port, so on a Proxmox VE node a browser also sends us
         * the PVEAuthCookie of pveproxy.
         */
        if (find_value(cookie, "StoragedAuthCookie", ret) || find_value(cookie, "PVEAuthCookie", ret) ||
            find_value(authorization, "PVEAuthCookie", ret))
                return CREDENTIALS_TICKET;
        return find_value(authorization, "PVEAPIToken", ret) ? CREDENTIALS_TOKEN : CREDENTIALS_NONE;
}
