/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Nodes by name. cluster/membership.c knows the members by their names in corosync.conf, while leases and other records
 * have the names that the daemons were started with. Where the two differ, a name that is no member's proves nothing.
 */
#include "core/nodes/nodes.h"

#include <errno.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/str.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/nodes/fenced.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/removed.h"
#include "core/record-kinds.h"
#include "wire/json.h"

#define SILENCE_MAX_USEC USEC_PER_SEC /* without an answer of the cluster file system, before requests say so */
#define NODE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

int node_locate(const Core *c, const char *param, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        const Member *m;

        if (str_eq(name, "localhost") || str_eq(name, c->node))
                return 0;
        if (!*name || strspn(name, NODE_CHARACTERS) != strlen(name))
                return error_set_param(err, -EINVAL, param, MSG(INVALID_NODE_NAME, "invalid node name '%s'"), name);
        m = membership_find(c->members, name);
        if (!m && str_printf(&path, "%s/nodes/%s", c->paths.cluster, name) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!m && fs_glance_exists(path) > 0) /* a former member, or a node that only the file system knows */
                return NODE_E_OTHER;
        if (!m)
                return error_set_param(err, -ENOENT, param, MSG(NO_SUCH_NODE, "no such node '%s': this is '%s'"), name,
                                       c->node);
        return m->is_local ? 0 : NODE_E_OTHER;
}

int node_check_quorum(const Core *c, const StorageConfig *s, struct storaged_error *err)
{
        uint64_t silence_usec = guard_get_silence_usec();
        int r = s && !s->is_shared ? 0 : membership_check_quorum(c->members, err);

        if (r < 0 || (s && !s->is_shared) || silence_usec < SILENCE_MAX_USEC)
                return r;
        return error_set(err, -ETIMEDOUT,
                         MSG(CLUSTER_FS_NOT_ANSWERED_NODE,
                             "the cluster file system at %s has not answered on node '%s' for %llu s; nothing was "
                             "changed. See systemctl status clusterfs (or pve-cluster)"),
                         c->paths.cluster, c->node, (unsigned long long) (silence_usec / USEC_PER_SEC));
}

int node_check_name(const Core *c, struct storaged_error *err)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                if (members[i].is_local && !str_eq(members[i].name, c->node))
                        return error_set(err, -EBUSY,
                                         MSG(NODE_CALLED_COROSYNC_CONF,
                                             "node '%s' is called '%s' in corosync.conf, so the other nodes can't tell "
                                             "whether it is alive: give it 'name: %s' there, and restart Corosync"),
                                         c->node, members[i].name, c->node);
        return 0;
}

/* Its storaged writes that record, and Proxmox VE that directory, under the host name. */
int node_has_own_name(const Core *c, const Member *m)
{
        AUTO(freep) char *record = NULL, *dir = NULL;

        if (m->is_local)
                return str_eq(m->name, c->node);
        if (record_path(&c->paths, &fence_node_record_kind, m->name, &record) < 0 ||
            str_printf(&dir, "%s/nodes/%s", c->paths.cluster, m->name) < 0)
                return -ENOMEM;
        return fs_glance_exists(record) ?: fs_glance_exists(dir);
}

int node_check_no_member(const Core *c, const char *name, struct storaged_error *err)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int was_removed;

        if (!membership_is_settled(c->members))
                return error_set(
                        err, -EBUSY,
                        MSG(COROSYNC_NOT_KNOW_MEMBERS_YET, "Corosync does not know the members yet: try again"));
        was_removed = removed_glance(&c->paths, name);
        for (size_t i = 0; i < n; i++) {
                int r = members[i].is_local ? 1 : was_removed ?: node_has_own_name(c, &members[i]);

                if (r < 0)
                        return error_set(err, -EBUSY,
                                         MSG(CANNOT_TELL_WHETHER_NODE_MEMBER,
                                             "can't tell whether node '%s' is a member: %s; try again"),
                                         name, fs_strerror(r));
                if (r == 0)
                        return error_set(
                                err, -EBUSY,
                                MSG(NODE_MAY_MEMBER,
                                    "node '%s' may be the member '%s', which has never used that name: give it its "
                                    "host name in corosync.conf, or create %s/nodes/%s if it has that already"),
                                name, members[i].name, c->paths.cluster, members[i].name);
        }
        return 0;
}

/* The time counts only as far as a round trip through the majority has confirmed it. */
static int check_member_gone(const Core *c, const Member *m, struct storaged_error *err)
{
        const char *option = membership_get_split_option(c->members);
        uint64_t quorum_check_usec = membership_get_quorum_check_usec(c->members);
        uint64_t out_s = quorum_check_usec > m->gone_usec ? (quorum_check_usec - m->gone_usec) / USEC_PER_SEC : 0;

        if (m->is_online)
                return error_set_param(err, -EBUSY, "dead-node",
                                       MSG(NODE_ONLINE_MEMBER_CLUSTER,
                                           "node '%s' is an online member of the cluster, so it is not dead"),
                                       m->name);
        if (option || m->gone_usec == 0)
                return error_set_param(
                        err, -EBUSY, "dead-node",
                        PUBLIC_MSG(NODE_MAY_RUNNING_QUORUM_OWN,
                                   "node '%s' may be running with a quorum of its own (%s): run `pvesm fence "
                                   "%s`, or power it off and remove it with `pvecm delnode`",
                                   node, text, node),
                        m->name, option ?: MSG(SIDE_HAS_NO_MAJORITY, "this side has no majority"), m->name);
        if (out_s < c->gone_after_s && !m->is_confirmed_off)
                return error_set_param(
                        err, -EBUSY, "dead-node",
                        PUBLIC_MSG(NODE_LEFT_CLUSTER_AGO,
                                   "node '%s' left the cluster %llu s ago, and is not fenced: run `pvesm fence "
                                   "%s`, or power it off and try again in %llu s (--gone-after is %u s)",
                                   node, seconds, node, wait, limit),
                        m->name, (unsigned long long) out_s, m->name, (unsigned long long) (c->gone_after_s - out_s),
                        c->gone_after_s);
        return NODE_E_GONE;
}

int node_check_gone(const Core *c, const char *name, struct storaged_error *err)
{
        const Member *m = membership_find(c->members, name);
        int r;

        if (str_eq(name, c->node))
                return error_set_param(err, -EBUSY, "dead-node",
                                       MSG(NODE_NOT_DEAD, "node '%s' is this node, so it is not dead"), name);
        if (!membership_is_cluster(c->members))
                return 0;
        r = membership_check_quorum(c->members, err);
        if (r < 0)
                return r;
        if (!membership_is_settled(c->members))
                return error_set_param(
                        err, -EBUSY, "dead-node",
                        MSG(COROSYNC_NOT_KNOW_MEMBERS_YET, "Corosync does not know the members yet: try again"));
        if (!m)
                return node_check_no_member(c, name, err);
        return check_member_gone(c, m, err);
}

static int add_id(json_object *o, const Member *m)
{
        AUTO(freep) char *id = NULL;
        int r = str_printf(&id, "node/%s", m->name);

        return r < 0 ? r : json_add_string(o, "id", id);
}

static int node_to_json(const Member *m, json_object **ret)
{
        AUTO_JSON *o = json_object_new_object();
        int r = o ? json_add_string(o, "node", m->name) : -ENOMEM;

        if (r >= 0)
                r = json_add_string(o, "status", m->is_online ? "online" : "offline");
        if (r >= 0)
                r = json_add_string(o, "type", "node");
        if (r >= 0)
                r = add_id(o, m);
        if (r >= 0)
                *ret = TAKE(o);
        return r;
}

static int node_to_status_json(const Member *m, json_object **ret)
{
        AUTO_JSON *o = json_object_new_object();
        int r = o ? json_add_string(o, "type", "node") : -ENOMEM;

        if (r >= 0)
                r = add_id(o, m);
        if (r >= 0)
                r = json_add_string(o, "name", m->name);
        if (r >= 0)
                r = json_add_uint(o, "nodeid", m->id);
        if (r >= 0)
                r = json_add_uint(o, "votes", m->votes);
        if (r >= 0)
                r = json_add_string(o, "level", ""); /* of a subscription; Prometheus' exporter fails without it */
        if (r >= 0 && m->ip[0])
                r = json_add_string(o, "ip", m->ip);
        if (r >= 0)
                r = json_add_bool01(o, "online", m->is_online);
        if (r >= 0)
                r = json_add_bool01(o, "local", m->is_local);
        if (r >= 0 && m->gone_usec)
                r = json_add_uint(o, "since",
                                  (clock_usec(CLOCK_REALTIME) - (now_usec() - m->gone_usec)) / USEC_PER_SEC);
        if (r >= 0)
                *ret = TAKE(o);
        return r;
}

static int add_votes(const Core *c, json_object *o)
{
        size_t n;
        const Member *members = membership_get_members(c->members, &n);
        uint64_t votes = membership_get_device_votes(c->members);
        int r = json_add_bool01(o, "qdevice", votes > 0);

        for (size_t i = 0; i < n; i++)
                votes += members[i].votes;
        return r < 0 ? r : json_add_uint(o, "expected_votes", votes);
}

static int cluster_to_json(const Core *c, size_t n_nodes, json_object **ret)
{
        AUTO_JSON *o = json_object_new_object();
        int r = o ? json_add_string(o, "type", "cluster") : -ENOMEM;

        if (r >= 0)
                r = json_add_string(o, "id", "cluster");
        if (r >= 0)
                r = json_add_string(o, "name", membership_get_name(c->members));
        if (r >= 0)
                r = json_add_uint(o, "nodes", n_nodes);
        if (r >= 0)
                r = add_votes(c, o);
        if (r >= 0)
                r = json_add_bool01(o, "quorate", membership_is_quorate(c->members));
        if (r >= 0)
                r = json_add_uint(o, "version", membership_get_version(c->members));
        if (r >= 0)
                *ret = TAKE(o);
        return r;
}

static json_object *members_to_json(const Core *c, json_object *first, int (*fn)(const Member *m, json_object **ret))
{
        AUTO_JSON *rows = json_object_new_array();
        size_t n;
        const Member *members = membership_get_members(c->members, &n);
        int r = rows ? 0 : -ENOMEM;

        if (first && (r < 0 || json_push(rows, first) < 0))
                return NULL;
        for (size_t i = 0; r >= 0 && i < n; i++) {
                json_object *row = NULL;

                r = fn(&members[i], &row);
                if (r >= 0)
                        r = json_push(rows, row);
                if (r >= 0)
                        r = https_cert_add_fingerprint(c, members[i].name, row);
        }
        return r < 0 ? NULL : TAKE(rows);
}

json_object *nodes_to_json(const Core *c)
{
        return members_to_json(c, NULL, node_to_json);
}

json_object *nodes_to_status_json(const Core *c)
{
        json_object *cluster = NULL;
        size_t n;

        (void) membership_get_members(c->members, &n);
        if (membership_is_cluster(c->members) && cluster_to_json(c, n, &cluster) < 0)
                return NULL;
        return members_to_json(c, cluster, node_to_status_json);
}
