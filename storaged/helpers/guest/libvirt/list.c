/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists libvirt's domains. Every change of a volume needs this list, and its cost is the calls to libvirtd. So libvirt
 * is asked once which domains are stopped and have neither snapshots nor saved memory, and not once for each domain.
 */
#include "helpers/guest/libvirt/list.h"

#include "base/alloc.h"
#include "base/sorted.h"
#include "base/try.h"
#include "wire/guest.h"
#include "wire/json-literal.h"

#define ONLY_DEFINED                                                               \
        (VIR_CONNECT_LIST_DOMAINS_INACTIVE | VIR_CONNECT_LIST_DOMAINS_PERSISTENT | \
         VIR_CONNECT_LIST_DOMAINS_NO_SNAPSHOT | VIR_CONNECT_LIST_DOMAINS_NO_MANAGEDSAVE)

typedef struct Domains {
        virDomain **items;
        int n;
} Domains;

static void domains_deinit(Domains *d)
{
        for (int i = 0; i < d->n; i++)
                (void) virDomainFree(d->items[i]);
        free(d->items);
}

static int find_domains(virConnect *connection, unsigned flags, Domains *ret, struct storaged_error *err)
{
        ret->n = virConnectListAllDomains(connection, &ret->items, flags);
        return ret->n < 0 ? domain_fail(ACTION_MSG(TO_LIST_GUESTS, "list its guests"), err) : 0;
}

/* Returns the sorted UUIDs of the domains that consist of nothing but their definition. */
static int find_only_defined(virConnect *connection, StrList *ret, struct storaged_error *err)
{
        AUTO(domains_deinit) Domains domains = { 0 };
        char uuid[VIR_UUID_STRING_BUFLEN];

        TRY(find_domains(connection, ONLY_DEFINED, &domains, err));
        for (int i = 0; i < domains.n; i++)
                if (virDomainGetUUIDString(domains.items[i], uuid) >= 0)
                        strlist_append(ret, uuid);
        strlist_sort(ret);
        return 0;
}

static bool has_name(virDomain *domain, const char *uuid, const char *name)
{
        AUTO(guest_deinit) Guest g = { .name = xstrdup(virDomainGetName(domain)), .uuid = xstrdup(uuid) };

        return guest_set_id(&g) < 0 || guest_has_name(&g, name);
}

int list_domains(virConnect *connection, const char *name, json_object *places, json_object **ret,
                 struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList only_defined = STRLIST_INIT;
        AUTO(domains_deinit) Domains domains = { 0 };
        AUTO_JSON *guests = json_array();

        TRY(find_domains(connection, 0, &domains, err));
        if (!name)
                TRY(find_only_defined(connection, &only_defined, err));
        for (int i = 0; i < domains.n; i++) {
                char uuid[VIR_UUID_STRING_BUFLEN] = "";
                json_object *guest = NULL;
                int r = -EAGAIN;

                (void) virDomainGetUUIDString(domains.items[i], uuid); /* a failure recurs in domain_describe() */
                if (name && !has_name(domains.items[i], uuid, name))
                        continue;
                if (sorted_has(&only_defined, uuid))
                        r = domain_describe_stopped(domains.items[i], places, &guest, err);
                if (r == -EAGAIN)
                        r = domain_describe(domains.items[i], places, &guest, err);
                if (r == -ESRCH)
                        continue;
                TRY(r);
                json_array_append(guests, guest);
        }
        *ret = TAKE(guests);
        return 0;
}
