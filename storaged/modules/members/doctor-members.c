/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of this node's membership, and of what former members have left behind. */
#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "modules/members/doctor-members.h"
#include "modules/fencing/cutoff.h"
#include "modules/fencing/upkeep.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "wire/json-rows.h"

void check_quorum_rules(Doctor *d)
{
        const char *option = membership_get_split_option(d->core->members);

        if (membership_needs_all(d->core->members) && fencing_is_automatic(d->core))
                problem_add(&d->problems,
                            &(Problem) { "FENCING_TWO_VOTES", SEVERITY_WARNING, .object = "cluster.cfg",
                                         .remedy = MSG(ADD_THIRD_NODE_QUORUM_DEVICE_RUN,
                                                       "add a third node or a quorum device, or run `pvesm fencing set "
                                                       "--mode manual`") },
                            MSG(TWO_VOTES_LOST_NODE_CANNOT_FENCED,
                                "with two votes, a lost node can't be fenced automatically"));
        if (option)
                problem_add(&d->problems,
                            &(Problem) { "QUORUM_ON_BOTH_SIDES", SEVERITY_INFO, .object = option,
                                         .remedy = MSG(ADD_QUORUM_DEVICE_NODE,
                                                       "add a quorum device or a node, and remove that option") },
                            MSG(BOTH_SIDES_SPLIT_CAN_QUORUM,
                                "with %s both sides of a split can have quorum: a lost node "
                                "must be fenced by hand before its volumes can be taken over"),
                            option);
}

static int report_links(Doctor *d, struct storaged_error *err)
{
        AUTO_JSON *ends = NULL;
        int r = command_link_list.run(d->job, NULL, &ends, err);

        JSON_EACH (end, ends) {
                const Member *m = membership_find(d->core->members, json_get_string(end, "node") ?: "");

                if (m && m->is_online && !json_get_bool(end, "connected", true))
                        problem_add(&d->problems,
                                    &(Problem) { "LINK_DOWN", SEVERITY_WARNING, .object = m->name,
                                                 .remedy = PUBLIC_MSG(
                                                         DO_CHECK_LINK,
                                                         "check the cables, switches and firewalls of that network") },
                                    PUBLIC_MSG(LINK_DOWN, "node '%s' can't be reached on cluster link %u", node, count),
                                    m->name, (unsigned) json_get_uint(end, "link", 0));
        }
        return r;
}

static int report_device(Doctor *d, struct storaged_error *err)
{
        AUTO_JSON *status = NULL;
        int r = TRY(command_qdevice_status.run(d->job, NULL, &status, err));

        if (!str_eq(json_get_string(status, "State"), "Connected"))
                problem_add(&d->problems,
                            &(Problem) { "QDEVICE_DOWN", SEVERITY_WARNING,
                                         .remedy = PUBLIC_MSG(DO_CHECK_QDEVICE,
                                                              "check corosync-qdevice on this node, corosync-qnetd on "
                                                              "its server, and TCP port 5403") },
                            PUBLIC_MSG(QDEVICE_DOWN, "the quorum device is not connected"));
        return r;
}

/* Checks Corosync's links. Reports nothing if Corosync or the cluster directory fails, because other checks do. */
void check_links(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *conf = NULL;
        unsigned n_links = 0;

        if (!membership_is_cluster(d->core->members) || !membership_is_settled(d->core->members) ||
            job_conf_read_if_any(d->job, &conf, &why) < 0)
                return;
        for (unsigned link = 0; link < COROCONF_LINKS; link++)
                n_links += coroconf_has_link(conf, link);
        const bool has_failed =
                (n_links > 1 && report_links(d, &why) < 0) || (coroconf_get_device(conf) && report_device(d, &why) < 0);
        if (has_failed)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", why.text);
}

void check_node_name(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (node_check_name(d->core, &why) < 0)
                problem_add(&d->problems,
                            &(Problem) { "NODE_NAME_DIFFERS", SEVERITY_ERROR, .object = d->core->node,
                                         .remedy = PUBLIC_MSG(DO_CORRECT_NODE_NAME,
                                                              "correct the name; until then, this node can't activate "
                                                              "or change shared volumes") },
                            "%s", why.text);
}

static int load_fenced(Core *c, void *ret, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();

        return fenced_load(&c->paths, ret, err);
}

/*
 * Checks for reservations that former members have left behind. If the record of fenced nodes can't be read, the
 * fencing check reports that.
 */
void check_reservations(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *fenced = NULL;

        if (job_in_io_thread(d->job, load_fenced, &fenced, &why) < 0 || !membership_is_settled(d->core->members))
                return;
        json_object_object_foreach (fenced, node, entry) {
                AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
                AUTO(freep) char *action = NULL;

                if (!entry || membership_find(d->core->members, node) ||
                    cutoff_list_reserved(d->core, fenced, node, &storages) < 0)
                        continue;
                action = xasprintf(MSG(UNMAP_NODE_ARRAY_RUN_SEPARATE,
                                       "unmap them from that node on the array, then run pvesm separate release %s"),
                                   node);
                for (size_t i = 0; i < storages.n; i++)
                        problem_add(&d->problems,
                                    &(Problem) { "LUNS_RESERVED", SEVERITY_WARNING, .storage = storages.items[i],
                                                 .remedy = action },
                                    PUBLIC_MSG(LUNS_STILL_RESERVED,
                                               "the LUNs of storage '%s' are still reserved against the separated node "
                                               "'%s': writes can fail when a path returns",
                                               storage, node),
                                    storages.items[i], node);
        }
}
