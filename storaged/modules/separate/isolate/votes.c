/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes corosync.conf on the nodes that stay in the cluster. The leaving node loses its vote while it is still a
 * member. From then on the other nodes have quorum without it, and it never has quorum without them.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/separate/isolate/isolate.h"

#include <errno.h>
#include <inttypes.h>

#include "base/fault.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/lockspaces.h"
#include "modules/members/qdevice.h"
#include "modules/members/renewal.h"
#include "modules/members/runtime.h"
#include "modules/members/services.h"
#include "modules/separate/isolate/tree.h"
#include "modules/separate/record-kinds.h"
#include "wire/json-literal.h"

#define WAIT_S 120

static int check_versions(Job *j, json_object *conf, struct storaged_error *err)
{
        AUTO_JSON *keys = NULL;
        json_object *node;

        TRY(job_runtime_read(j, "icmap", "runtime.members.", &keys, err));
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++) {
                const char *version = runtime_get(keys, "runtime.members.%" PRIu64 ".config_version",
                                                  coroconf_get_number(node, "nodeid", 0))
                                              ?: "0";

                if (strtoull(version, NULL, 10) != coroconf_get_version(conf))
                        return error_set(err, -EBUSY,
                                         MSG(USES_VERSION_COROSYNC_CONF_INSTEAD,
                                             "node '%s' uses version %s of corosync.conf instead of %" PRIu64
                                             ": run pvesm cluster reload"),
                                         coroconf_get_name(node), version, coroconf_get_version(conf));
        }
        return 0;
}

static int check_voters(json_object *conf, const char *leaving, struct storaged_error *err)
{
        json_object *node;

        if (!coroconf_find_node(conf, leaving))
                return error_set(err, -ENOENT, MSG(NO_SUCH_NODE_COROSYNC_CONF, "no such node '%s' in corosync.conf"),
                                 leaving);
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                if (coroconf_get_votes(node) > 0 && !str_eq(coroconf_get_name(node), leaving))
                        return 0;
        return error_set(
                err, -EBUSY,
                MSG(ONLY_NODE_HAS_VOTE, "only node '%s' has a vote: the others would have no quorum without it"),
                leaving);
}

int job_isolate_check(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        const Core *c = job_get_core(j);
        if (!services_belong_to_pve(c))
                TRY(services_check(c, err));
        TRY(job_conf_read(j, &conf, err));
        TRY(runtime_check_writable(j, NULL, err));
        TRY(check_voters(conf, node, err));
        TRY(conf_check_online(c, conf, err));
        TRY(check_versions(j, conf, err));
        return renewal_check_done(c, err);
}

/* --- saving corosync.conf before a step first runs, so that the step can be undone */

/* Reads the corosync.conf that was saved before a step. *ret stays NULL if the step has not begun. */
static int recall(Job *j, const char *node, const char *step, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL, *text = NULL;
        int r;

        name = xasprintf("%s/%s", node, step);
        r = job_record_read_text(j, &isolation_record_kind, name, &text, err);
        return text ? coroconf_parse(text, ret, err) : r;
}

/* Saves corosync.conf for the undo of a step, or removes that copy if `text` is NULL. */
static int store(Job *j, const char *node, const char *step, const char *text, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("%s/%s", node, step);

        return text ? job_record_write_text(j, &isolation_record_kind, name, text, job_get_lock(j), err)
                    : job_record_remove(j, &isolation_record_kind, name, job_get_lock(j), err);
}

static int remember(Job *j, const char *node, const char *step, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(recall(j, node, step, ret, err));
        if (*ret)
                return 0;
        TRY(job_member_read(j, FILE_SHARED_CONF, &text, NULL, err));
        TRY(coroconf_parse(text, ret, err));
        return store(j, node, step, text, err);
}

/* --- removing and restoring the quorum device, whose algorithms need one vote for each node */

int job_isolate_remove_device(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *before = NULL;

        TRY(remember(j, node, "device", &before, err));
        if (!coroconf_get_device(before))
                return 0;
        TRY(job_qdevice_disable(j, err));
        (void) fault_point("isolate.device-removed");
        job_log(j, "removed the quorum device; if an even number of nodes stays, run pvecm qdevice setup afterwards");
        return 0;
}

int job_isolate_restore_device(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *before = NULL;
        int r = recall(j, node, "device", &before, err);

        if (before && coroconf_get_device(before))
                r = TRY(job_qdevice_enable(j, coroconf_get_device(before), err));
        return r < 0 || !before ? r : store(j, node, "device", NULL, err);
}

/* --- taking away and restoring the leaving node's vote */

int job_isolate_take_vote(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *before = NULL;

        if (services_belong_to_pve(job_get_core(j)))
                return job_lockspaces_check_left(j, node, err);
        TRY(remember(j, node, "vote", &before, err));
        /* Require all nodes to be online, because a node that missed this change would still count its own vote. */
        TRY(conf_check_online(job_get_core(j), before, err));
        TRY(job_lockspaces_check_left(j, node, err));
        TRY(job_conf_set_votes(j, node, 0, err));
        (void) fault_point("isolate.vote-taken");
        return 0;
}

/*
 * Restores two_node and expected_votes, which taking the vote has switched off. They only fit the number of nodes that
 * they were set for.
 */
static int restore_overrides(Job *j, json_object *conf, void *before, struct storaged_error *err)
{
        static const char *const keys[] = { "two_node", "expected_votes" };
        json_object *quorum = json_get(conf, "quorum");
        int r = CONF_E_UNCHANGED;

        (void) j;
        if (!quorum || coroconf_count_nodes(conf) != coroconf_count_nodes(before))
                return r;
        for (size_t i = 0; r >= 0 && i < sizeof(keys) / sizeof(keys[0]); i++) {
                const char *value = json_get_string(json_get(before, "quorum"), keys[i]);

                if (value && !str_eq(value, json_get_string(quorum, keys[i]))) {
                        JSON_SET(quorum, J_STRING(keys[i], value));
                        r = 0;
                }
        }
        return r < 0 ? error_oom(err) : r;
}

int job_isolate_return_vote(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *before = NULL;
        int r;

        r = recall(j, node, "vote", &before, err);
        if (!before)
                return r;
        TRY(job_conf_set_votes(j, node, (unsigned) coroconf_get_votes(coroconf_find_node(before, node)), err));
        TRY(job_conf_change(j, restore_overrides, before, err));
        return store(j, node, "vote", NULL, err);
}

/* --- removing the node from corosync.conf, and renewing the keys */

static int check_gone(Job *j, void *node, struct storaged_error *err)
{
        const Member *m = membership_find(job_get_core(j)->members, node);

        if (m && m->is_online)
                return error_set(err, -EBUSY,
                                 MSG(NODE_NOT_STOPPED_COROSYNC,
                                     "node '%s' has not stopped its Corosync: see the log of storaged there"),
                                 m->name);
        return runtime_check_writable(j, NULL, err);
}

static int announce(Job *j, json_object *entry, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *node = coroconf_get_name(entry);
        int r;

        if (coroconf_get_votes(entry) > 0)
                return error_set(err, -EBUSY,
                                 MSG(NODE_HAS_VOTE_AGAIN,
                                     "node '%s' has a vote again: set its quorum_votes to 0 in corosync.conf"),
                                 node);
        r = job_isolate_backup(j, node, err);
        /*
         * Announce the node's removal as a clean one. The node was detached from all shared storages, and had left its
         * lockspaces when it lost its vote.
         */
        if (r >= 0)
                r = job_renewal_announce(j, node, (uint32_t) coroconf_get_number(entry, "nodeid", 0),
                                         job_lockspaces_check_left(j, node, &why) >= 0, err);
        (void) fault_point("isolate.announced");
        return r;
}

int job_isolate_remove_node(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;

        if (services_belong_to_pve(job_get_core(j)))
                return job_isolate_check_pve_cluster(j, node, err);
        TRY(job_retry(j, WAIT_S, check_gone, (void *) node, err));
        TRY(job_conf_read(j, &conf, err));
        if (coroconf_find_node(conf, node))
                TRY(announce(j, coroconf_find_node(conf, node), err));
        TRY(job_conf_remove_node(j, node, err));
        (void) fault_point("isolate.removed");
        return 0;
}

int job_isolate_renew_keys(Job *j, const char *node, struct storaged_error *err)
{
        (void) node;
        TRY(job_renewal_run(j, err));
        return 0;
}
