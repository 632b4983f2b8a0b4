/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `pvecm create`: this node becomes a cluster of one, and keeps its files. */
#include <errno.h>
#include <sys/random.h>

#include "base/try.h"
#include "cluster/membership.h"
#include "modules/members/address.h"
#include "modules/members/bootstrap.h"
#include "modules/members/command.h"
#include "modules/members/files.h"
#include "wire/json-literal.h"
#include "wire/protocol/join.h"

#define KEY_SIZE 256
#define TOKEN_COEFFICIENT_MS 125

/* The defaults with which Proxmox VE creates a cluster. */
static const char defaults[] = "{\"logging\": {\"debug\": \"off\", \"to_syslog\": \"yes\"}, \"nodelist\": {},"
                               "\"quorum\": {\"provider\": \"corosync_votequorum\"},"
                               "\"totem\": {\"config_version\": \"1\", \"ip_version\": \"ipv4-6\","
                               "\"link_mode\": \"passive\", \"secauth\": \"on\", \"version\": \"2\"}}";

static char *make_conf(const char *node, json_object *args, const LinkSet *links)
{
        AUTO_JSON *conf = json_tokener_parse(defaults);
        json_object *totem = json_get(conf, "totem");

        JSON_SET(totem, J_STRING("cluster_name", json_get_string(args, "clustername")));
        if (coroconf_set_number(totem, "token_coefficient",
                                coroconf_get_number(args, "token-coefficient", TOKEN_COEFFICIENT_MS)) < 0 ||
            link_set_add_node(links, conf, node, coroconf_get_number(args, "nodeid", 1),
                              coroconf_get_number(args, "votes", 1)) < 0)
                return NULL;
        for (unsigned i = 0; i < COROCONF_LINKS; i++)
                if (links->items[i].address[0] && link_set_priority(conf, i, links->items[i].priority) < 0)
                        return NULL;
        return coroconf_format(conf);
}

static int check_params(json_object *args, struct storaged_error *err)
{
        const char *name = json_get_string(args, "clustername");
        LinkSet links;

        if (!coroconf_is_name(name))
                return error_set_param(
                        err, -EINVAL, "clustername",
                        MSG(INVALID_CLUSTER_NAME, "invalid cluster name '%s': use letters, digits and '-'"), name);
        return link_set_parse(args, &links, err);
}

/* Creates the cluster. Corosync's key is always generated anew, because a former cluster may know an existing key. */
static int create(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = json_empty_object();
        AUTO(freep) char *conf = NULL;
        const Core *c = job_get_core(j);
        uint8_t key[KEY_SIZE];
        LinkSet links;

        (void) ret;
        if (membership_is_cluster(c->members))
                return error_set(err, -EBUSY,
                                 MSG(NODE_ALREADY_CLUSTER, "node '%s' is already in a cluster: see pvecm status"),
                                 c->node);
        TRY(job_bootstrap_check(j, err));
        TRY(job_link_set_resolve(j, args, &links, err));
        if (getentropy(key, sizeof(key)) < 0)
                return error_set(err, -EIO, MSG(CANNOT_MAKE_KEY, "can't make a key: %m"));
        conf = make_conf(c->node, args, &links);
        if (!conf)
                return error_oom(err);
        JSON_SET(plan, J_STRING("corosync_conf", conf));
        JSON_SET(plan, J_VALUE("corosync_authkey", json_checked(join_key_to_json(key, sizeof(key)))));
        return job_bootstrap_run(j, plan, err);
}

const MemberCommand command_create = {
        .has_task = true, .is_change = true, .is_exclusive = true, .check = check_params, .run = create
};
