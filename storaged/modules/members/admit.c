/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The member's side of a join: adds the node to corosync.conf, and hands out that file and Corosync's key. */
#include <errno.h>
#include <string.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/releases.h"
#include "core/record-kinds.h"
#include "modules/fencing/power.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"
#include "modules/members/address.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/storages.h"
#include "modules/members/token.h"
#include "wire/json-literal.h"
#include "wire/protocol/join.h"

#define DEVICE_WARNING "the fence device of a former node of this name was removed: run `pvesm fence-device add`"

typedef struct Admission {
        json_object *args;
        const char *name;
        bool is_forced, had_device;
        LinkSet links;
        uint64_t id, votes;
} Admission;

static int check_params(json_object *args, struct storaged_error *err)
{
        const char *name = json_get_string(args, "member"), *ip = json_get_string(args, "new_node_ip");
        LinkSet links;

        if (!coroconf_is_name(name))
                return error_set_param(
                        err, -EINVAL, "node",
                        MSG(INVALID_NODE_NAME_USE, "invalid node name '%s': use letters, digits and '-'"), name);
        if (ip && !coroconf_is_address(ip))
                return error_set_param(err, -EINVAL, "new_node_ip", MSG(INVALID_ADDRESS, "invalid address '%s'"), ip);
        return link_set_parse(args, &links, err);
}

/*
 * Matches the new node's addresses to the cluster's links. If the node has given no links, its default address is used
 * for the cluster's only link.
 */
static int match_links(Admission *a, json_object *conf, struct storaged_error *err)
{
        const char *default_address = json_get_string(a->args, "new_node_ip") ?: a->name;
        const char *spare = a->links.n > 0 ? NULL : default_address;

        for (unsigned i = 0; i < COROCONF_LINKS; i++) {
                CoroLink *link = &a->links.items[i];
                bool is_needed = coroconf_has_link(conf, i);

                if (is_needed && spare) {
                        (void) snprintf(link->address, sizeof(link->address), "%s", spare);
                        spare = NULL;
                }
                if (is_needed != (link->address[0] != '\0'))
                        return error_set_param(
                                err, -EINVAL, link_params[i],
                                "the cluster has %s link %u: give an address for each link of pvesm cluster link list",
                                is_needed ? "a" : "no", i);
        }
        return 0;
}

/* Chooses the new node's id. An id is never reused, because lock managers and a former member may still know it. */
static int choose_id(Job *j, Admission *a, json_object *conf, struct storaged_error *err)
{
        AUTO(freep) char *removed = NULL;
        uint64_t highest = 0, wanted = coroconf_get_number(a->args, "nodeid", 0);
        json_object *node;

        TRY(job_record_read_text(j, &removed_nodes_record_kind, NULL, &removed, err));
        /* Each line begins with an id. */
        for (char *rest = removed; rest;) {
                uint64_t id = strtoull(strsep(&rest, "\n"), NULL, 10);

                if (id > 0 && id == wanted)
                        return error_set_param(err, -EINVAL, "nodeid",
                                               MSG(ID_BELONGED_NODE_REMOVED,
                                                   "this id belonged to a node that was removed: choose another one"));
                highest = id > highest ? id : highest;
        }
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++) {
                uint64_t id = coroconf_get_number(node, "nodeid", 0);

                highest = id > highest ? id : highest;
        }
        a->id = wanted > 0 ? wanted : highest + 1;
        return 0;
}

/* Checks whether the node may replace an entry of its name, which a failed join or a reinstalled node has left. */
static int take_over(const Core *c, Admission *a, json_object *old, struct storaged_error *err)
{
        const Member *m = membership_find(c->members, a->name);
        uint64_t id = coroconf_get_number(old, "nodeid", 0);
        bool is_same = coroconf_get_number(a->args, "nodeid", id) == id;

        for (unsigned i = 0; i < COROCONF_LINKS; i++)
                is_same &= str_eq(coroconf_get_address(old, i) ?: "", a->links.items[i].address);
        if (m && m->is_online)
                return error_set(err, -EBUSY,
                                 MSG(NODE_NAMED_ONLINE_CLUSTER,
                                     "a node named '%s' is online in the cluster: choose another host name"),
                                 a->name);
        if (coroconf_get_votes(old) > 0 && !(a->is_forced && is_same))
                return error_set(err, -EBUSY,
                                 MSG(CLUSTER_ALREADY_HAS_NODE,
                                     "the cluster already has a node '%s': remove it with pvecm "
                                     "delnode, or replace it with --force and the same addresses"),
                                 a->name);
        if (!is_same && a->id == id)
                return error_set_param(err, -EINVAL, "nodeid",
                                       MSG(COROSYNC_KNOWS_ID_OTHER_ADDRESSES,
                                           "Corosync knows this id with other addresses: choose another one"));
        if (is_same)
                a->id = id;
        return 0;
}

static int check_no_guests(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *pattern = NULL, *guest = NULL;
        int r;

        pattern = xasprintf("*/nodes/%s/*/[0-9]*.conf", name);
        r = job_member_find(j, (const char *[]) { "-path", pattern, NULL }, &guest, err);
        return guest ? error_set(err, -EBUSY,
                                 MSG(FORMER_NODE_LEFT_GUESTS, "a former node '%s' has left guests (%s): move them, or "
                                                              "take them over with --force"),
                                 name, guest)
                     : r;
}

/*
 * Uses up the join token, but only after Corosync has accepted the node's entry, so that a refused node can try again.
 */
static int spend_token(Job *j, json_object *conf, const char *secret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(job_conf_verify(j, conf, &text, err));
        return job_token_spend(j, secret, err);
}

/*
 * Removes the fence device of a former node with the same name. That device might power off a different machine, which
 * HA would take as proof that the new node is off.
 */
static int drop_fence_device(Job *j, Admission *a, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO_JSON *none = json_empty_object();

        TRY(job_power_list_nodes(j, &nodes, err));
        if (!strlist_has(&nodes, a->name))
                return 0;
        a->had_device = true;
        log_warning("removing the fence device of the former node '%s'", a->name);
        return job_power_edit(j, &(DeviceEdit) { DEVICE_REMOVE, a->name, none }, err);
}

static int edit(Job *j, json_object *conf, void *data, struct storaged_error *err)
{
        Admission *a = data;
        const char *secret = json_get_string(a->args, "secret");
        json_object *old = coroconf_find_node(conf, a->name);
        int r = conf_check_no_device(conf, err);

        if (!str_eq(json_get_string(json_get(conf, "totem"), "keyfile") ?: FILE_AUTHKEY, FILE_AUTHKEY))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(COROSYNC_CONF_NAMES_OWN_KEYFILE,
                                     "corosync.conf names its own keyfile: joining needs the key in " FILE_AUTHKEY));
        if (!str_eq(coroconf_get_name(old), a->name))
                old = NULL;
        if (r < 0)
                return r;
        TRY(match_links(a, conf, err));
        TRY(choose_id(j, a, conf, err));
        if (old)
                TRY(take_over(job_get_core(j), a, old, err));
        coroconf_remove(json_get(conf, "nodelist"), "node", old);
        if (!a->is_forced) {
                TRY(conf_check_online(job_get_core(j), conf, err));
                TRY(check_no_guests(j, a->name, err));
        }
        if (link_set_add_node(&a->links, conf, a->name, a->id, a->votes) < 0)
                return error_oom(err);
        r = coroconf_verify(conf, err);
        if (r >= 0)
                r = conf_recount(job_get_core(j), conf, err);
        if (r == -EBUSY && a->votes > 0)
                return error_set(err, r,
                                 MSG(CLUSTER_LOSE_QUORUM_UNTIL_NODE,
                                     "the cluster would lose its quorum until node '%s' has joined: run pvecm add "
                                     "there, which gives it its vote last"),
                                 a->name);
        if (r >= 0)
                r = TRY(drop_fence_device(j, a, err));
        /*
         * Remove the HA record of a former node with this name. HA would otherwise apply its evidence that the former
         * node is off to the new node.
         */
        if (r >= 0 && !old)
                r = TRY(job_record_remove(j, &ha_node_record_kind, a->name, NULL, err));
        return r >= 0 && secret ? spend_token(j, conf, secret, err) : r;
}

static int hand_out(Job *j, const Admission *a, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf key = STRBUF_INIT;
        json_object *warnings;
        AUTO(freep) char *text = NULL;

        TRY(job_member_read(j, FILE_SHARED_CONF, &text, NULL, err));
        TRY(job_read_authkey(j, &key, err));
        warnings = json_array();
        if (a->had_device)
                json_array_append(warnings, json_string(DEVICE_WARNING));
        if (key.len == 0)
                json_array_append(warnings, json_string("the cluster has no authkey"));
        *ret = JSON_OBJECT(J_STRING("corosync_conf", text),
                           J_VALUE("corosync_authkey", json_checked(join_key_to_json(key.data, key.len))),
                           J_VALUE("warnings", warnings));
        return 0;
}

/*
 * Refuses a node that is too old, or older than all members. Once the last member is upgraded, the cluster begins to
 * use what the previous release can't handle.
 *
 * A joining node always sends `staged`, and from 0.6.0 on also its release. `pvecm addnode` sends neither.
 */
static int check_release(const Core *c, const Admission *a, struct storaged_error *err)
{
        const char *release = json_get_string(a->args, "release");

        if (!release && !member_get_flag(a->args, "staged"))
                return 0;
        if (!release || release_is_too_old(release))
                return release_refuse(a->name, release ?: "0.5.0 or older", err);
        if (strverscmp(release, STORAGED_VERSION) >= 0 || releases_find_before(c, STORAGED_VERSION))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(NODE_OLDER_THAN_MEMBERS,
                             "node '%s' runs an older release than all members: upgrade storaged on it to %s first"),
                         a->name, STORAGED_VERSION);
}

static int admit(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *secret = json_get_string(args, "secret");
        Admission a = { .args = args,
                        .name = json_get_string(args, "member"),
                        .is_forced = member_get_flag(args, "force"),
                        .votes = member_get_flag(args, "staged") ? 0 : coroconf_get_number(args, "votes", 1) };
        if (secret) /* checked first, so that a caller without a valid token can't take the lock */
                TRY(job_token_check(j, secret, err));
        TRY(check_release(job_get_core(j), &a, err));
        TRY(link_set_parse(args, &a.links, err));
        TRY(member_check_storages(job_get_core(j), a.name, json_get_string(args, "storages") ?: "", err));
        TRY(job_conf_change(j, edit, &a, err));
        log_info("node '%s' was added to the cluster by %s", a.name, secret ? "a token" : "root@pam");
        return hand_out(j, &a, ret, err);
}

/* This command does not run as a task, because its result contains Corosync's key, and a task's result is stored. */
const MemberCommand command_admit = { .is_change = true, .check = check_params, .run = admit };
