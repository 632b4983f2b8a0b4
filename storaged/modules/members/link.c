/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists, adds, changes and removes links in a running cluster. Corosync can't change the address of a link, so that
 * takes a removal and an addition.
 *
 * Invariant: a link is removed only while every node reaches every other one on another link.
 */
#include <errno.h>

#include "base/try.h"
#include "core/job/steps.h"
#include "modules/members/address.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/lockspaces.h"
#include "modules/members/runtime.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define CONNECT_TIMEOUT_S 30

typedef struct Change {
        unsigned link;
        json_object *wanted; /* a configuration that has the link as it shall be; NULL: it is removed */
        json_object *before; /* the configuration before the command */
} Change;

static int ask(Job *j, const char *node, const char *key, const char *value, struct storaged_error *err)
{
        const struct storaged_pair params[] = { { key, value }, { 0 } };

        return job_member_ask(j, node, "/corosync/link-check", params, err);
}

static int check_connected(Job *j, void *links, struct storaged_error *err)
{
        return ask(j, NULL, "links", links, err);
}

/*
 * Copies the link's settings from the wanted configuration into `conf`. If there is no wanted configuration, removes
 * the link.
 */
static int edit(Job *j, json_object *conf, void *data, struct storaged_error *err)
{
        const Change *c = data;
        json_object *node, *totem = json_get(conf, "totem"), *section = coroconf_find_interface(c->wanted, c->link);

        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                if (coroconf_set_address(
                            node, c->link,
                            coroconf_get_address(coroconf_find_node(c->wanted, coroconf_get_name(node)), c->link)) < 0)
                        return error_oom(err);
        coroconf_remove(totem, "interface", coroconf_find_interface(conf, c->link));
        if (section && !json_get(totem, "interface"))
                JSON_SET(totem, J_VALUE("interface", json_array()));
        if (section)
                json_array_append(json_get(totem, "interface"), json_object_get(section));
        return conf_check_online(job_get_core(j), conf, err);
}

static int put(Job *j, unsigned link, json_object *wanted, struct storaged_error *err)
{
        return job_conf_change(j, edit, &(Change) { link, wanted }, err);
}

/* --- the steps of changing a link. They need no journal, because corosync.conf shows their progress after a crash. */

static int take_out(Job *j, void *data, struct storaged_error *err)
{
        return put(j, ((const Change *) data)->link, NULL, err);
}

static int drop(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf others = STRBUF_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Change *c = data;

        for (unsigned i = 0; i < COROCONF_LINKS; i++)
                if (i != c->link && coroconf_has_link(c->before, i))
                        strbuf_addf(&others, "%s%u", others.len ? "," : "", i);
        if (others.len == 0)
                return error_set(err, -EBUSY, MSG(LINK_ONLY_ONE, "link %u is the only one: add another link first"),
                                 c->link);
        if (check_connected(j, others.data, &why) < 0)
                return error_quote(err, -EBUSY, &why, MSG(LINK_STILL_NEEDED, "link %u is still needed: %s"), c->link,
                                   why.text);
        if (take_out(j, data, err) < 0)
                return err->code;
        /* Retry, since storaged's own connections between nodes may be moving to another address. */
        return job_retry(j, CONNECT_TIMEOUT_S, check_connected, others.data, err);
}

static int put_back(Job *j, void *data, struct storaged_error *err)
{
        const Change *c = data;

        return put(j, c->link, c->before, err);
}

static int bring_up(Job *j, void *data, struct storaged_error *err)
{
        const Change *c = data;
        char name[] = { (char) ('0' + c->link), '\0' };

        TRY(put(j, c->link, c->wanted, err));
        return job_retry(j, CONNECT_TIMEOUT_S, check_connected, name, err);
}

static const Step steps[] = {
        { "drop", .run = drop, .undo = put_back },
        { "bring-up", .run = bring_up, .undo = take_out },
        { 0 },
};

static bool is_skipped(const StepRun *run)
{
        const Change *c = run->data;

        return run->step->run == drop ? !coroconf_has_link(c->before, c->link) : !c->wanted;
}

const Procedure link_procedure = { steps, .is_skipped = is_skipped };

/* Runs the steps that change a link. If the new link does not connect, the previous configuration is restored. */
static int replace(Job *j, Change *c, struct storaged_error *err)
{
        struct storaged_error why;
        StepRun run = { &link_procedure, c };
        int r;

        r = job_steps_run(j, &run, err);
        if (r >= 0 || run.step->run == drop)
                return r;
        why = *err;
        job_log(j, "%s; undoing the change", why.text);
        TRY(job_steps_undo(j, &run, err));
        return error_quote(err, -EIO, &why, MSG(LINK_NOT_WORK, "link %u does not work, so the change was undone: %s"),
                           c->link, why.text);
}

/* --- the commands that add, change and remove a link */

/* Sets and checks the link's addresses from a list such as "n1=10.0.0.1,n2=10.0.0.2". */
static int set_addresses(Job *j, json_object *conf, unsigned link, const char *list, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        if (strlist_split(&words, list, ", ") < 0)
                return error_oom(err);
        for (size_t i = 0; i < words.n; i++) {
                char *address = words.items[i];
                const char *name = strsep(&address, "=");
                json_object *node = coroconf_find_node(conf, name);

                if (!node || !address || !coroconf_is_address(address))
                        return error_set_param(
                                err, -EINVAL, "addresses",
                                MSG(INVALID_ENTRY_USE_NODE_ADDRESS,
                                    "invalid entry for '%s': use NODE=ADDRESS with a node of the cluster"),
                                name);
                if (coroconf_set_address(node, link, address) < 0)
                        return error_oom(err);
                TRY(ask(j, coroconf_get_name(node), "address", address, err));
        }
        return 0;
}

static int prepare(Job *j, json_object *args, unsigned link, json_object *before, json_object **ret,
                   struct storaged_error *err)
{
        uint64_t priority = coroconf_get_number(coroconf_find_interface(before, link), "knet_link_priority", 0);
        AUTO(freep) char *text = NULL;
        AUTO_JSON *wanted = NULL;

        if (json_object_deep_copy(before, &wanted, NULL) < 0 ||
            link_set_priority(wanted, link, coroconf_get_number(args, "priority", priority)) < 0)
                return error_oom(err);
        TRY(set_addresses(j, wanted, link, json_get_string(args, "addresses") ?: "", err));
        TRY(job_conf_verify(j, wanted, &text, err));
        *ret = TAKE(wanted);
        return 0;
}

/* Whether `link` is, or would become, the link with the lowest number. */
static bool is_first(json_object *conf, unsigned link)
{
        for (unsigned i = 0; i < link; i++)
                if (coroconf_has_link(conf, i))
                        return false;
        return true;
}

enum operation { LINK_ADD, LINK_SET, LINK_REMOVE };

static int change(Job *j, json_object *args, enum operation op, struct storaged_error *err)
{
        unsigned link = (unsigned) coroconf_get_number(args, "link", 0);
        AUTO_JSON *before = NULL, *wanted = NULL;
        bool keeps_addresses;

        TRY(job_conf_read(j, &before, err));
        if (coroconf_has_link(before, link) == (op == LINK_ADD))
                return error_set(
                        err, -EINVAL, MSG(LINK_SEE_CLUSTER_LIST, "link %u %s: see pvesm cluster link list"), link,
                        op == LINK_ADD ? MSG(ALREADY_EXISTS, "already exists") : MSG(NOT_EXIST, "does not exist"));
        TRY(conf_check_online(job_get_core(j), before, err));
        if (op != LINK_REMOVE)
                TRY(prepare(j, args, link, before, &wanted, err));
        keeps_addresses = json_object_equal(json_get(before, "nodelist"), json_get(wanted, "nodelist"));
        if (!keeps_addresses && is_first(before, link))
                TRY(ask(j, NULL, "no-dlm", "1", err));
        job_undo(j);
        return keeps_addresses ? put(j, link, wanted, err) : replace(j, &(Change) { link, wanted, before }, err);
}

static int add(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return change(j, args, LINK_ADD, err);
}

static int set(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return change(j, args, LINK_SET, err);
}

static int remove_link(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return change(j, args, LINK_REMOVE, err);
}

/* The commands share a cluster lock, so that two removals on different nodes can't each rely on the other's link. */
#define LINK_COMMAND(fn) { .lock = "storaged-links", .has_task = true, .is_change = true, .run = fn }

const MemberCommand command_link_add = LINK_COMMAND(add);
const MemberCommand command_link_set = LINK_COMMAND(set);
const MemberCommand command_link_remove = LINK_COMMAND(remove_link);

/* --- checking and listing the state of the links, as seen from this node */

static bool is_connected(const Core *c, json_object *stats, json_object *node, unsigned link)
{
        return str_eq(coroconf_get_name(node), c->node) ||
               str_eq(runtime_get(stats, "stats.knet.node%s.link%u.connected", json_get_string(node, "nodeid") ?: "",
                                  link),
                      "1");
}

static int check_reached(Job *j, const char *links, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *stats = NULL;
        json_object *node;

        TRY(job_conf_read(j, &conf, err));
        TRY(job_runtime_read(j, "stats", "stats.knet.", &stats, err));
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++) {
                bool is_reached = false;

                for (unsigned link = 0; link < COROCONF_LINKS; link++)
                        is_reached |=
                                strchr(links, '0' + (int) link) && is_connected(job_get_core(j), stats, node, link);
                if (!is_reached)
                        return error_set(err, -EAGAIN,
                                         MSG(NO_CONNECTION_NODE_LINK, "no connection to node '%s' on link %s"),
                                         coroconf_get_name(node), links);
        }
        return 0;
}

static int check(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *address = json_get_string(args, "address"), *links = json_get_string(args, "links");
        CoroLink link;

        (void) ret;
        if (links)
                TRY(check_reached(j, links, err));
        if (member_get_flag(args, "no-dlm"))
                TRY(job_lockspaces_check_stopped(j, err));
        if (!address)
                return 0;
        TRY(coroconf_parse_link("address", address, &link, err));
        return job_address_resolve(j, &link, err);
}

const MemberCommand command_link_check = { .is_change = true, .run = check };

static int list(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *stats = NULL, *rows = json_array();
        int r = job_conf_read_if_any(j, &conf, err);

        (void) args;
        if (conf)
                r = TRY(job_runtime_read(j, "stats", "stats.knet.", &stats, err));
        if (r < 0)
                return r;
        for (unsigned link = 0; link < COROCONF_LINKS; link++)
                for (size_t i = 0; coroconf_has_link(conf, link) && i < coroconf_count_nodes(conf); i++) {
                        AUTO_JSON *row = json_empty_object();
                        json_object *node = coroconf_get_node(conf, i);

                        JSON_SET(row, J_UINT("link", link), J_STRING("node", coroconf_get_name(node)),
                                 J_STRING("address", coroconf_get_address(node, link) ?: ""),
                                 J_UINT("priority", coroconf_get_number(coroconf_find_interface(conf, link),
                                                                        "knet_link_priority", 0)),
                                 J_BOOL01("connected", is_connected(job_get_core(j), stats, node, link)));
                        json_array_append(rows, TAKE(row));
                }
        *ret = TAKE(rows);
        return 0;
}

const MemberCommand command_link_list = { .run = list };
