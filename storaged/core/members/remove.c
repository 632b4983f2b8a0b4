/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `pvecm delnode`. A node that still runs loses its vote first, so that the others keep their quorum when it goes, and
 * it never has one alone. After a crash the command can be repeated; once the node is out, the keys renew themselves.
 */
#include <errno.h>

#include "cluster/membership.h"
#include "core/job/thread.h"
#include "core/members/command.h"
#include "core/members/conf.h"
#include "core/members/lockspaces.h"
#include "core/members/qdevice.h"
#include "core/members/renewal.h"
#include "core/members/runtime.h"
#include "core/volume/held.h"

#define LEAVE_TIMEOUT_S 60

static int check_offline(Job *j, void *node, struct storaged_error *err)
{
        const Member *m = membership_find(job_get_core(j)->members, coroconf_get_name(node));

        if (m && m->is_online)
                return error_set(err, -EBUSY, "node '%s' is still online: stop Corosync there, and repeat this command",
                                 m->name);
        return runtime_check_writable(j, NULL, err);
}

static int expel(Job *j, json_object *node, struct storaged_error *err)
{
        const char *argv[] = { "corosync-cfgtool", "-k", json_get_string(node, "nodeid"), NULL };
        int r = job_lockspaces_check_left(j, coroconf_get_name(node), err);

        if (r >= 0)
                r = job_conf_set_votes(j, coroconf_get_name(node), 0, err);
        if (r < 0)
                return r;
        job_log(j, "stopping Corosync on %s. It can still reach the shared storages: switch it off",
                coroconf_get_name(node));
        (void) job_run(j, argv, RUNTIME_TIMEOUT_S, NULL, err); /* it may have left meanwhile */
        return job_retry(j, LEAVE_TIMEOUT_S, check_offline, node, err);
}

/* Its guests would go on writing, and a node that is no longer a member can't be fenced. */
static int check_idle(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        int r = job_held_volumes(j, name, &held, err);

        if (r >= 0 && held.n > 0)
                return error_set(err, -EBUSY,
                                 "node '%s' is running, and volume '%s' is active there: move its guests away, use "
                                 "pvesm separate, or fence it and add --force",
                                 name, held.items[0]);
        return r;
}

/* corosync.conf has changed already, so a node that can't be reached must not keep the keys from being renewed. */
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
        const Member *m = membership_find(c->members, name);
        bool is_online = m && m->is_online, is_forced = member_get_flag(args, "force");
        bool is_lost = is_forced && !is_online;

        (void) ret;
        if (r < 0)
                return r;
        if (!node)
                return error_set(err, -ENOENT, "no such node '%s' in the cluster: see pvesm cluster status",
                                 json_get_string(args, "member"));
        if (m && m->is_local)
                return error_set(err, -EBUSY, "node '%s' can't remove itself: run this on a node that stays", name);
        r = membership_check_quorum(c->members, err);
        if (r >= 0 && !is_lost)
                r = conf_check_no_device(conf, err);
        if (r >= 0 && is_online && !is_forced)
                r = check_idle(j, name, err);
        job_undo(j);
        if (r >= 0 && is_online)
                r = expel(j, node, err);
        if (r >= 0)
                r = job_renewal_announce(j, name, (uint32_t) coroconf_get_number(node, "nodeid", 0), err);
        if (r >= 0)
                r = (is_lost ? job_conf_remove_lost_node : job_conf_remove_node)(j, name, err);
        if (r >= 0 && coroconf_get_device(conf))
                stop_device(j);
        if (r >= 0)
                r = job_renewal_run(j, err);
        return r < 0 ? r : 0;
}

const MemberCommand command_remove = { "clusterdelnode",  "member",          .has_task = true,
                                       .is_sync = true,   .is_change = true, .is_exclusive = true,
                                       .run = remove_node };
const MemberCommand command_remove_task = { "clusterdelnode",     "member",
                                            .has_task = true,     .is_change = true,
                                            .is_exclusive = true, .run = remove_node };
