/* SPDX-License-Identifier: GPL-2.0-or-later */
/* On Proxmox VE, the administrator changes the cluster with its tools. We print those steps, and check their result. */
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/record-kinds.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/isolate/tree.h"

/*
 * Logs the commands to run on the leaving node. They keep Proxmox VE's HA stopped until the other nodes' guests are
 * removed from this node's /etc/pve, because HA would otherwise start those guests here.
 */
static void log_steps_of_node(const Job *j, const char *node)
{
        job_log(j, "On node %s, run:", node);
        job_log(j, "    systemctl stop pve-ha-lrm pve-ha-crm pve-cluster corosync");
        job_log(j, "    systemd-run --unit pmxcfs-local --service-type forking pmxcfs -l");
        job_log(j, "    rm -f " FILE_SHARED_CONF " " FILE_OWN_CONF " " FILE_AUTHKEY " /etc/pve/ha/resources.cfg");
        job_log(j, "    rm -f /etc/pve/ha/manager_status"); /* that file would keep the node in maintenance */
        /*
         * Have the keys replaced, because with the same keys a login to the node would be valid in the cluster, and
         * vice versa.
         */
        job_log(j, "    rm -f /etc/pve/authkey.pub* /etc/pve/pve-root-ca.pem /etc/pve/pve-www.key "
                   "/etc/pve/local/pve-ssl.*");
        job_log(j, "    rm -f /etc/pve/priv/authkey.key /etc/pve/priv/pve-root-ca.*");
        job_log(j, "    systemctl stop pmxcfs-local");
        job_log(j, "    systemctl start pve-cluster");
        job_log(j, "    pvecm updatecerts && systemctl reload-or-restart pvedaemon pveproxy");
        job_log(j, "    pvesm separate isolate %s --confirm %s && systemctl start pve-ha-crm pve-ha-lrm", node, node);
}

/* Returns the total votes of all nodes except `node` if they are too few for quorum, and otherwise 0. */
static uint32_t count_minority(const Core *c, const char *node)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n), *leaving = membership_find(c->members, node);
        uint32_t votes = 0;

        for (size_t i = 0; i < n; i++)
                votes += str_eq(members[i].name, node) ? 0 : members[i].votes;
        return leaving && votes <= leaving->votes ? votes : 0;
}

void isolate_log_pve_steps(const Job *j, const char *node)
{
        const Core *c = job_get_core(j);
        const uint32_t minority = count_minority(c, node);

        if (minority > 0) {
                job_log(j, "First, on each node that stays, or HA resets it while it has no quorum:");
                job_log(j, "    systemctl stop pve-ha-lrm pve-ha-crm");
        }
        log_steps_of_node(j, node);
        if (str_eq(c->node, node))
                return;
        job_log(j, "Then, on node %s:", c->node);
        if (minority > 0)
                job_log(j, "    pvecm expected %u", (unsigned) minority);
        job_log(j, "    pvecm delnode %s", node);
        job_log(j, "    pvesm separate isolate %s --confirm %s", node, node);
        if (minority > 0) {
                job_log(j, "Last, on each node that stays:");
                job_log(j, "    systemctl start pve-ha-crm pve-ha-lrm");
        }
}

static int fail_incomplete(const Job *j, const char *node, const char *file, struct storaged_error *err)
{
        isolate_log_pve_steps(j, node);
        return error_set(err, -EBUSY,
                         MSG(NODE_NOT_LEFT_CLUSTER_ACCORDING, "node '%s' has not left the cluster, according to %s: "
                                                              "finish Proxmox VE's steps, which the log lists"),
                         node, file);
}

int job_isolate_check_pve_node(Job *j, const char *node, struct storaged_error *err)
{
        static const char *const files[] = { FILE_SHARED_CONF, FILE_OWN_CONF, FILE_AUTHKEY };

        for (size_t i = 0; i < ELEMENTSOF(files); i++) {
                AUTO(freep) char *text = NULL;

                TRY(job_member_read_optional(j, files[i], &text, err));
                if (text)
                        return fail_incomplete(j, node, files[i], err);
        }
        return job_isolate_backup(j, node, err);
}

/*
 * Checks that the administrator has removed the node from corosync.conf. The node is not added to the list of removed
 * nodes, because Proxmox VE may add it again without telling storaged.
 */
int job_isolate_check_pve_cluster(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;

        TRY(job_conf_read(j, &conf, err));
        if (coroconf_find_node(conf, node))
                return fail_incomplete(j, node, FILE_SHARED_CONF, err);
        TRY(job_isolate_backup(j, node, err));
        return job_record_write_text(j, &renewal_record_kind, NULL, "begin", NULL, err);
}
