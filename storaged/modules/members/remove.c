/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `pvecm delnode`.
 *
 * A node that is still running loses its vote first. That way the other nodes keep their quorum when it leaves, and it
 * can never have a quorum by itself.
 *
 * After a crash, the command can be repeated. Once the node is removed, the cluster's keys are replaced automatically.
 */
#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/thread.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "core/nodes/removed.h"
#include "core/volume/held.h"
#include "modules/ha-state/store.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/lockspaces.h"
#include "modules/members/qdevice.h"
#include "modules/members/renewal.h"
#include "modules/members/runtime.h"

#define LEAVE_TIMEOUT_S 60

/* Finds the member by its id, since the running Corosync may know it under another name than the file. */
static const Member *find_member(const Core *c, json_object *node)
{
        MEMBER_EACH (m, c->members)
                if (m->id == coroconf_get_number(node, "nodeid", 0))
                        return m;
        return membership_find(c->members, coroconf_get_name(node));
}

static int check_offline(Job *j, void *node, struct storaged_error *err)
{
        const Member *m = find_member(job_get_core(j), node);

        if (m && m->is_online)
                return error_set(err, -EBUSY,
                                 MSG(NODE_STILL_ONLINE,
                                     "node '%s' is still online: stop Corosync there, and repeat this command"),
                                 m->name);
        return runtime_check_writable(j, NULL, err);
}

static int expel(Job *j, json_object *node, struct storaged_error *err)
{
        const char *argv[] = { "corosync-cfgtool", "-k", json_get_string(node, "nodeid"), NULL };

        TRY(job_lockspaces_check_left(j, coroconf_get_name(node), err));
        TRY(job_conf_set_votes(j, coroconf_get_name(node), 0, err));
        job_log(j, "stopping Corosync on %s. It can still reach the shared storages: switch it off",
                coroconf_get_name(node));
        (void) job_run(j, argv, RUNTIME_TIMEOUT_S, NULL, err); /* the node may have left meanwhile */
        return job_retry(j, LEAVE_TIMEOUT_S, check_offline, node, err);
}

static int load_removed(Core *c, void *ret, struct storaged_error *err)
{
        return removed_load(&c->paths, ret, err);
}

/*
 * Lists the volumes that the node holds. If its storaged may run under another name, that is every volume that no other
 * present or former member holds.
 */
static int list_held(Job *j, const char *name, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList others = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const Member *m = membership_find(c->members, name);
        AUTO(removed_deinit) RemovedNodes removed = { 0 };

        if (m && node_has_own_name(c, m) > 0)
                return job_held_volumes(j, name, ret, err);
        MEMBER_EACH (member, c->members)
                if (member != m)
                        strlist_append(&others, member->is_local ? c->node : member->name);
        TRY(job_in_io_thread(j, load_removed, &removed, err));
        for (size_t i = 0; i < removed.n; i++)
                if (!str_eq(removed.items[i].name, name))
                        strlist_append(&others, removed.items[i].name);
        return job_held_by_rest(j, &others, ret, err);
}

/*
 * Refuses to remove an unfenced node with active volumes, whose guests would go on writing. An offline node may only be
 * cut off from the network.
 */
static int check_idle(Job *j, const char *name, bool is_online, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        AUTO_JSON *fenced = NULL;

        TRY(list_held(j, name, &held, err));
        if (held.n == 0)
                return 0;
        if (is_online)
                return error_set(err, -EBUSY,
                                 MSG(NODE_RUNNING_VOLUME_ACTIVE,
                                     "node '%s' is running, and volume '%s' is active there: move its guests away, use "
                                     "pvesm separate, or fence it and add --force"),
                                 name, held.items[0]);
        TRY(job_fenced_read(j, &fenced, err));
        if (str_eq(json_get_string(json_get(fenced, name), "state"), "fenced"))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(NODE_OFFLINE_BUT_NOT_FENCED,
                             "node '%s' is offline but not fenced, and may still write to volume "
                             "'%s': run `pvesm fence %s`, or power it off and add --force"),
                         name, held.items[0], name);
}

/*
 * Refuses to remove a node that has HA resources, even with --force. Its guests may start elsewhere only with evidence
 * that they have stopped, and HA keeps that evidence only in the records of cluster members.
 */
static int check_no_ha_guests(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList owned = STRLIST_INIT;

        TRY(job_ha_store_list_owned(j, name, &owned, err));
        if (owned.n == 0)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(NODE_HAS_HA_RESOURCE_RUNS,
                             "node '%s' has the HA resource %s: if it runs, move its resources with "
                             "`ha-manager crm-command node-maintenance enable %s`; if it is switched "
                             "off, run `ha-manager confirm-off %s`; or remove them from HA"),
                         name, owned.items[0], name, name);
}

/*
 * Makes the node leave Corosync. *ret_is_clean says that it leaves without volumes and lockspaces, so that DLM need not
 * wait for a fence.
 */
static int take_out(Job *j, json_object *node, bool is_online, bool is_forced, bool *ret_is_clean,
                    struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = check_idle(j, coroconf_get_name(node), is_online, is_forced ? &why : err);

        if (r < 0 && !is_forced)
                return r;
        *ret_is_clean = is_online && r >= 0;
        job_undo(j);
        return is_online ? expel(j, node, err) : 0;
}

/*
 * Stops the quorum device's clients. A failure is only logged: corosync.conf has changed already, and the keys must
 * still be renewed.
 */
static void stop_device(Job *j)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_log(j, "the quorum device was removed. Its server would give the offline nodes a quorum of their own: "
                   "reinstall them before you start them");
        (void) job_qdevice_control(j, "stopped", &why);
        (void) job_qdevice_control(j, "removed", &why);
        if (why.code < 0)
                job_log(j, "warning: corosync-qdevice was not disabled on %s", why.text);
}

static int remove_node(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        const Core *c = job_get_core(j);
        int r = job_conf_read(j, &conf, err);
        json_object *node = coroconf_find_node(conf, json_get_string(args, "member"));
        const char *name = coroconf_get_name(node);
        const Member *m = find_member(c, node);
        bool is_online = m && m->is_online, is_forced = member_get_flag(args, "force");
        bool is_lost = is_forced && !is_online, is_clean = false;

        if (r < 0)
                return r;
        if (!node)
                return error_set(
                        err, -ENOENT,
                        MSG(NO_SUCH_NODE_CLUSTER_SEE, "no such node '%s' in the cluster: see pvesm cluster status"),
                        json_get_string(args, "member"));
        if (m && m->is_local)
                return error_set(
                        err, -EBUSY,
                        MSG(NODE_CANNOT_REMOVE_ITSELF, "node '%s' can't remove itself: run this on a node that stays"),
                        name);
        TRY(membership_check_quorum(c->members, err));
        if (!is_lost)
                TRY(conf_check_no_device(conf, err));
        if (!membership_is_settled(c->members))
                return error_set(
                        err, -EBUSY,
                        MSG(COROSYNC_NOT_KNOW_MEMBERS_YET, "Corosync does not know the members yet: try again"));
        TRY(check_no_ha_guests(j, name, err));
        if (job_member_warn_of_removal(j, args, name, ret))
                return is_forced ? 0 : check_idle(j, name, is_online, err);
        TRY(take_out(j, node, is_online, is_forced, &is_clean, err));
        TRY(job_renewal_announce(j, name, (uint32_t) coroconf_get_number(node, "nodeid", 0), is_clean, err));
        if (is_lost)
                TRY(job_conf_remove_lost_node(j, name, err));
        else
                TRY(job_conf_remove_node(j, name, err));
        if (coroconf_get_device(conf))
                stop_device(j);
        TRY(job_renewal_run(j, err));
        return 0;
}

const MemberCommand command_remove = {
        .has_task = true, .is_sync = true, .is_change = true, .is_exclusive = true, .run = remove_node
};
const MemberCommand command_remove_task = {
        .has_task = true, .is_change = true, .is_exclusive = true, .run = remove_node
};
const MemberCommand command_remove_dry_run = { .is_change = true, .run = remove_node };
