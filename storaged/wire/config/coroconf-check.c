/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of corosync.conf as a whole, and of the values that users put into it. */
#include <errno.h>

#include "base/message.h"
#include "base/parse.h"
#include "wire/config/coroconf.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"
#define NAME_LENGTH_MAX 63
#define ADDRESS_LENGTH_MAX 253
#define PRIORITY_MAX 255
#define refuse(err, ...) error_set_param(err, -EINVAL, "error0", "corosync.conf: " __VA_ARGS__)

bool coroconf_is_name(const char *text)
{
        size_t n = strspn(text, NAME_CHARACTERS);

        return n > 0 && n <= NAME_LENGTH_MAX && !text[n] && text[0] != '-' && text[n - 1] != '-';
}

bool coroconf_is_address(const char *text)
{
        size_t n = strspn(text, NAME_CHARACTERS ".:");

        return n > 0 && n <= ADDRESS_LENGTH_MAX && !text[n] && text[0] != '-';
}

int coroconf_parse_link(const char *param, const char *text, CoroLink *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        const char *address = NULL;
        uint64_t priority = 0;
        size_t n_addresses = 0;

        if (strlist_split(&words, text, ",") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < words.n; i++) {
                const char *number = str_skip(words.items[i], "priority=");

                if (!number) {
                        address = str_skip(words.items[i], "address=") ?: words.items[i];
                        n_addresses++;
                } else if (parse_u64(number, &priority) < 0 || priority > PRIORITY_MAX) {
                        return error_set_param(err, -EINVAL, param,
                                               MSG(INVALID_PRIORITY_USE, "invalid priority '%s': use 0 to %d"), number,
                                               PRIORITY_MAX);
                }
        }
        if (n_addresses != 1 || !coroconf_is_address(address))
                return error_set_param(
                        err, -EINVAL, param,
                        MSG(INVALID_LINK_USE_ADDRESS_PRIORITY, "invalid link '%s': use ADDRESS or ADDRESS,priority=N"),
                        text);
        (void) snprintf(ret->address, sizeof(ret->address), "%s", address);
        ret->priority = (unsigned) priority;
        return 0;
}

static int verify_pair(json_object *a, json_object *b, struct storaged_error *err)
{
        const char *name = coroconf_get_name(a), *other = coroconf_get_name(b);

        if (str_eq(name, other))
                return refuse(err, MSG(TWO_NODES_NAMED, "two nodes are named '%s'"), name);
        if (coroconf_get_number(a, "nodeid", 0) == coroconf_get_number(b, "nodeid", 0))
                return refuse(err, MSG(NODES_HAVE_SAME_NODEID, "nodes '%s' and '%s' have the same nodeid"), name,
                              other);
        for (unsigned link = 0; link < COROCONF_LINKS; link++) {
                const char *address = coroconf_get_address(a, link);

                if (!address != !coroconf_get_address(b, link))
                        return refuse(err,
                                      MSG(NODE_HAS_ADDRESS_LINK, "node '%s' has an address on link %u, but node '%s' "
                                                                 "has none: all nodes need the same links"),
                                      address ? name : other, link, address ? other : name);
                for (unsigned k = 0; address && k < COROCONF_LINKS; k++)
                        if (str_eq(address, coroconf_get_address(b, k)))
                                return refuse(
                                        err, MSG(NODES_BOTH_USE_ADDRESS, "nodes '%s' and '%s' both use the address %s"),
                                        name, other, address);
        }
        return 0;
}

int coroconf_verify(json_object *conf, struct storaged_error *err)
{
        bool has_votes = false, has_link = false;
        json_object *node;

        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++) {
                if (!*coroconf_get_name(node) || coroconf_get_number(node, "nodeid", 0) == 0)
                        return refuse(err,
                                      MSG(NODE_NODELIST_NEEDS_NAME_NODEID,
                                          "node %zu of the nodelist needs a name and a nodeid"),
                                      i + 1);
                has_votes |= coroconf_get_votes(node) > 0;
                for (size_t k = 0; k < i; k++)
                        if (verify_pair(coroconf_get_node(conf, k), node, err) < 0)
                                return -EINVAL;
        }
        for (unsigned link = 0; link < COROCONF_LINKS; link++) {
                has_link |= coroconf_has_link(conf, link);
                if (coroconf_find_interface(conf, link) && !coroconf_has_link(conf, link))
                        return refuse(err,
                                      MSG(LINK_HAS_INTERFACE_SECTION,
                                          "link %u has an interface section, but the nodes have no address on it"),
                                      link);
        }
        if (!has_link)
                return refuse(err, MSG(CLUSTER_NEEDS_LEAST_ONE_LINK, "the cluster needs at least one link"));
        return has_votes ? 0 : refuse(err, MSG(LEAST_ONE_NODE_NEEDS_VOTE, "at least one node needs a vote"));
}
