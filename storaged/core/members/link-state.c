/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Corosync's links as this node sees them. */
#include <errno.h>

#include "core/members/address.h"
#include "core/members/command.h"
#include "core/members/conf.h"
#include "core/members/files.h"
#include "core/members/lockspaces.h"
#include "core/members/runtime.h"

static bool is_connected(const Core *c, json_object *stats, json_object *node, unsigned link)
{
        return str_eq(coroconf_get_name(node), c->node) ||
               str_eq(runtime_get(stats, "stats.knet.node%s.link%u.connected", json_get_string(node, "nodeid") ?: "",
                                  link),
                      "1");
}

static int check_connected(Job *j, const char *links, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *stats = NULL;
        json_object *node;
        int r = job_conf_read(j, &conf, err);

        if (r >= 0)
                r = job_runtime_read(j, "stats", "stats.knet.", &stats, err);
        for (size_t i = 0; r >= 0 && (node = coroconf_get_node(conf, i)); i++) {
                bool is_reached = false;

                for (unsigned link = 0; link < COROCONF_LINKS; link++)
                        is_reached |=
                                strchr(links, '0' + (int) link) && is_connected(job_get_core(j), stats, node, link);
                if (!is_reached)
                        return error_set(err, -EAGAIN, "no connection to node '%s' on link %s", coroconf_get_name(node),
                                         links);
        }
        return r;
}

static int check(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *address = json_get_string(args, "address"), *links = json_get_string(args, "links");
        CoroLink link;
        int r = links ? check_connected(j, links, err) : 0;

        (void) ret;
        if (r >= 0 && member_get_flag(args, "no-dlm"))
                r = job_lockspaces_check_stopped(j, err);
        if (r >= 0 && address)
                r = coroconf_parse_link("address", address, &link, err);
        return r >= 0 && address ? job_address_resolve(j, &link, err) : r;
}

const MemberCommand command_link_check = { "linkcheck", .is_change = true, .run = check };

static int list(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *stats = NULL, *rows = json_object_new_array();
        int r = job_conf_read_if_any(j, &conf, err);

        (void) args;
        if (conf)
                r = job_runtime_read(j, "stats", "stats.knet.", &stats, err);
        if (r < 0)
                return r;
        for (unsigned link = 0; link < COROCONF_LINKS; link++)
                for (size_t i = 0; coroconf_has_link(conf, link) && i < coroconf_count_nodes(conf); i++) {
                        AUTO_JSON *row = json_object_new_object();
                        json_object *node = coroconf_get_node(conf, i);

                        if (json_add_uint(row, "link", link) < 0 ||
                            json_add_string(row, "node", coroconf_get_name(node)) < 0 ||
                            json_add_string(row, "address", coroconf_get_address(node, link) ?: "") < 0 ||
                            json_add_uint(row, "priority",
                                          coroconf_get_number(coroconf_find_interface(conf, link), "knet_link_priority",
                                                              0)) < 0 ||
                            json_add_bool01(row, "connected", is_connected(job_get_core(j), stats, node, link)) < 0 ||
                            json_push(rows, TAKE(row)) < 0)
                                return error_oom(err);
                }
        *ret = TAKE(rows);
        return 0;
}

const MemberCommand command_link_list = { "links", .run = list };
