/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses and resolves this node's addresses for the cluster's links. corosync.conf gets numeric addresses, because a
 * name could resolve differently on another node, or not at all during boot.
 */
#include "modules/members/address.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "wire/json-literal.h"

const char *const link_params[COROCONF_LINKS] = {
        "link0", "link1", "link2", "link3", "link4", "link5", "link6", "link7"
};

typedef struct Lookup {
        const char *node;
        CoroLink *link;
} Lookup;

static bool format_address(const struct sockaddr *a, char ret[static INET6_ADDRSTRLEN])
{
        return a && (a->sa_family == AF_INET || a->sa_family == AF_INET6) &&
               getnameinfo(a, a->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6), ret,
                           INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST) == 0;
}

/* Lists this node's addresses that another node could reach. */
static int list_own(StrList *ret)
{
        struct ifaddrs *all;

        if (getifaddrs(&all) < 0)
                return -errno;
        for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
                char text[INET6_ADDRSTRLEN];

                if (!format_address(a->ifa_addr, text))
                        continue;
                if (!str_skip(text, "127.") && !str_eq(text, "::1") && !strchr(text, '%'))
                        strlist_append(ret, text);
        }
        freeifaddrs(all);
        return 0;
}

static bool find_named(const char *name, const StrList *own, char ret[static INET6_ADDRSTRLEN])
{
        struct addrinfo *found = NULL;
        bool is_own = false;

        if (getaddrinfo(name, NULL, &(struct addrinfo) { .ai_socktype = SOCK_DGRAM }, &found) != 0)
                return false;
        for (const struct addrinfo *a = found; a && !is_own; a = a->ai_next)
                is_own = format_address(a->ai_addr, ret) && strlist_has(own, ret);
        freeaddrinfo(found);
        return is_own;
}

static bool find_only(const StrList *own, char ret[static INET6_ADDRSTRLEN])
{
        unsigned n = 0;

        for (size_t i = 0; i < own->n; i++)
                if (!strchr(own->items[i], ':') && n++ == 0)
                        (void) snprintf(ret, INET6_ADDRSTRLEN, "%s", own->items[i]);
        return n == 1;
}

static int look_up(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList own = STRLIST_INIT;
        AUTO(freep) char *choices = NULL;
        const Lookup *l = data;
        char *given = l->link->address, text[INET6_ADDRSTRLEN];
        int r = list_own(&own);

        (void) is_ending;
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LIST_NODE_ADDRESSES, "can't list this node's addresses: %s"),
                                 strerror(-r));
        if (find_named(*given ? given : l->node, &own, text) || (!*given && find_only(&own, text))) {
                (void) snprintf(given, sizeof(l->link->address), "%s", text);
                return 0;
        }
        choices = strlist_join(&own, ", ");
        if (*given)
                return error_set(
                        err, -EINVAL,
                        MSG(NOT_NETWORK_ADDRESS_NODE, "'%s' is not a network address of node '%s', which has: %s"),
                        given, l->node, choices ?: "");
        return error_set(
                err, -EINVAL,
                MSG(NAME_NOT_RESOLVE_NETWORK_ADDRESS,
                    "the name '%s' does not resolve to a network address of this node: use --link0 with one of: %s"),
                l->node, choices ?: "");
}

int job_address_resolve(Job *j, CoroLink *link, struct storaged_error *err)
{
        return job_thread(j, "resolving an address", look_up, &(Lookup) { job_get_core(j)->node, link }, err);
}

int link_set_parse(json_object *args, LinkSet *ret, struct storaged_error *err)
{
        memset(ret, 0, sizeof(*ret));
        for (unsigned i = 0; i < COROCONF_LINKS; i++) {
                const char *text = json_get_string(args, link_params[i]);

                if (text)
                        TRY(coroconf_parse_link(link_params[i], text, &ret->items[i], err));
                ret->n += text != NULL;
        }
        return 0;
}

int job_link_set_resolve(Job *j, json_object *args, LinkSet *ret, struct storaged_error *err)
{
        TRY(link_set_parse(args, ret, err));
        for (unsigned i = 0; i < COROCONF_LINKS; i++)
                if (ret->items[i].address[0] || (i == 0 && ret->n == 0))
                        TRY(job_address_resolve(j, &ret->items[i], err));
        return 0;
}

int link_set_add_node(const LinkSet *links, json_object *conf, const char *name, uint64_t id, uint64_t votes)
{
        json_object *node = coroconf_append(json_get(conf, "nodelist"), "node");

        if (!node)
                return -ENOMEM;
        JSON_SET(node, J_STRING("name", name));
        if (coroconf_set_number(node, "nodeid", id) < 0 || coroconf_set_number(node, "quorum_votes", votes) < 0)
                return -ENOMEM;
        for (unsigned i = 0; i < COROCONF_LINKS; i++)
                if (links->items[i].address[0] && coroconf_set_address(node, i, links->items[i].address) < 0)
                        return -ENOMEM;
        return 0;
}

int link_set_priority(json_object *conf, unsigned link, uint64_t priority)
{
        json_object *section = coroconf_find_interface(conf, link);

        if (!section)
                section = coroconf_append(json_get(conf, "totem"), "interface");
        if (coroconf_set_number(section, "linknumber", link) < 0)
                return -ENOMEM;
        return priority > 0 || json_get(section, "knet_link_priority")
                       ? coroconf_set_number(section, "knet_link_priority", priority)
                       : 0;
}
