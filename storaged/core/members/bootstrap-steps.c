/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The steps of a create or join.
 *
 * Invariant: while files are exchanged, Corosync and clusterfs are disabled. So no reboot lets the old tree meet the
 * cluster, or the cluster's tree run alone.
 */
#include <errno.h>

#include "base/fault.h"
#include "cluster/membership.h"
#include "core/job/thread.h"
#include "core/members/command.h"
#include "core/members/conf.h"
#include "core/members/bootstrap.h"
#include "core/members/files.h"
#include "core/members/ready.h"
#include "core/members/ring-key.h"
#include "core/members/runtime.h"
#include "core/members/services.h"
#include "wire/join.h"

static int turn_on(Job *j, const char *service, struct storaged_error *err)
{
        int r = job_service(j, "enable", service, err);

        return r < 0 ? r : job_service(j, "start", service, err);
}

static int turn_off(Job *j, const char *service, struct storaged_error *err)
{
        int r = job_service(j, "disable", service, err);

        return r < 0 ? r : job_service(j, "stop", service, err);
}

/* A plain /etc/pve becomes a tree of clusterfs in local mode. */
static int adopt(Job *j, void *plan, struct storaged_error *err)
{
        int r = 0;

        if (!json_get_bool(plan, "was_plain", false))
                return 0;
        if (!member_file_exists(job_get_core(j), BOOTSTRAP_STATE_DIR "/clusterfs.db"))
                r = job_member_write(j, BOOTSTRAP_STATE_DIR "/import", "", 0, 0600, NULL, err);
        return r < 0 ? r : job_service(j, "start", SERVICE_CLUSTERFS, err);
}

static int stop(Job *j, void *plan, struct storaged_error *err)
{
        int r = turn_off(j, SERVICE_CLUSTERFS, err);

        (void) plan;
        return r < 0 ? r : turn_off(j, SERVICE_COROSYNC, err);
}

static int back_up(Job *j, void *plan, struct storaged_error *err)
{
        const char *backup = json_get_string(plan, "backup");
        const Core *c = job_get_core(j);

        job_log(j, "it is kept in %s", backup);
        return member_file_exists(c, backup) ? 0 : member_file_rename(c, BOOTSTRAP_STATE_DIR, backup, err);
}

/* Without content, the file is removed. */
static int put_bytes(Job *j, const char *file, json_object *content, mode_t mode, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf bytes = STRBUF_INIT;

        if (content && join_key_from_json(content, &bytes) < 0)
                return error_set(err, -EINVAL, "invalid content for %s", file);
        return job_member_write(j, file, bytes.data, bytes.len, mode, NULL, err);
}

static int install(Job *j, void *plan, struct storaged_error *err)
{
        const char *conf = json_get_string(plan, "corosync_conf");
        int r = job_service(j, "stop", SERVICE_COROSYNC, err); /* after a reboot, dlm.service may have started it */

        if (r >= 0)
                r = job_ring_key_forget(j, err); /* or a former cluster's key would be passed on to this one */
        if (r >= 0)
                r = put_bytes(j, FILE_AUTHKEY, json_get(plan, "corosync_authkey"), 0400, err);
        return r < 0 ? r : job_member_write(j, FILE_OWN_CONF, conf, strlen(conf), 0644, NULL, err);
}

static int start(Job *j, void *plan, struct storaged_error *err)
{
        int r = turn_on(j, SERVICE_COROSYNC, err);

        (void) plan;
        return r < 0 ? r : turn_on(j, SERVICE_CLUSTERFS, err);
}

static size_t count_online(const Core *c)
{
        size_t n, n_online = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                n_online += members[i].is_online;
        return n_online;
}

static int get_tree(Job *j, void *plan, struct storaged_error *err)
{
        if (count_online(job_get_core(j)) < 2)
                return error_set(err, -ETIMEDOUT,
                                 "Corosync reaches no member: check its log, the addresses of the links, and that UDP "
                                 "ports 5405 to 5412 are open");
        return ready_check_tree(j, plan, err);
}

static int publish(Job *j, void *plan, struct storaged_error *err)
{
        AUTO_JSON *present = NULL;
        const char *conf = json_get_string(plan, "corosync_conf");
        int r = job_conf_read(j, &present, err);

        return r == -ENOENT ? job_member_write(j, FILE_SHARED_CONF, conf, strlen(conf), 0640, NULL, err) : r;
}

/*
 * On a reload, the other nodes may raise the expected votes before this one has announced its vote. In a cluster of two
 * that costs the quorum for a moment. So this node announces it first.
 */
static int announce_votes(Job *j, const char *votes, struct storaged_error *err)
{
        int r = job_run(j, (const char *[]) { "corosync-quorumtool", "-v", votes, NULL }, RUNTIME_TIMEOUT_S, NULL, err);

        (void) fault_point("join.announced");
        return r;
}

/* A node that is offline would miss the change, and Corosync would refuse it when it returns. */
static int vote(Job *j, void *plan, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        const Core *c = job_get_core(j);
        int r = job_conf_read(j, &conf, err);

        if (r >= 0 && (!member_get_flag(plan, "force") || count_online(c) < 2))
                r = conf_check_online(c, conf, err);
        if (r >= 0)
                r = announce_votes(j, json_get_string(plan, "votes") ?: "1", err);
        return r < 0 ? r : job_conf_set_votes(j, c->node, (unsigned) coroconf_get_number(plan, "votes", 1), err);
}

const BootstrapStep create_steps[] = {
        { "adopt", "preparing the cluster file system", adopt },
        { "stop", "stopping clusterfs and Corosync", stop },
        { "install", "writing corosync.conf and its key", install },
        { "start", "starting Corosync and clusterfs", start },
        { "sync", "waiting for quorum", ready_check_tree, .is_retried = true },
        { "publish", "copying corosync.conf to /etc/pve", publish, .remedy = "copy " FILE_OWN_CONF " there",
          .is_retried = true },
        { "certify", "creating certificates", ready_check_certificates, .remedy = "run pvecm updatecerts",
          .is_retried = true },
        { 0 },
};

const BootstrapStep join_steps[] = {
        { "adopt", "preparing the cluster file system", adopt },
        { "stop", "stopping clusterfs and Corosync", stop },
        { "backup", "setting this node's /etc/pve aside", back_up },
        { "install", "writing corosync.conf and its key", install },
        { "start", "starting Corosync and clusterfs", start },
        { "sync", "waiting for the cluster's files", get_tree, .is_retried = true },
        { "certify", "connecting to the other nodes", ready_check_certificates, .is_retried = true },
        { "vote", "getting this node's vote", vote, .remedy = "run pvecm votes NODE 1", .is_retried = true },
        { 0 },
};

static int restore_tree(Job *j, const char *backup, struct storaged_error *err)
{
        int r;

        if (!backup || !member_file_exists(job_get_core(j), backup))
                return 0;
        r = job_member_remove_dir(j, BOOTSTRAP_STATE_DIR, err);
        (void) fault_point("join.undo.removed");
        return r < 0 ? r : member_file_rename(job_get_core(j), backup, BOOTSTRAP_STATE_DIR, err);
}

int bootstrap_undo(Job *j, json_object *plan, struct storaged_error *err)
{
        int r;

        if (str_eq(json_get_string(plan, "step"), "adopt")) {
                if (!json_get_bool(plan, "was_plain", false))
                        return 0;
                (void) job_service(j, "stop", SERVICE_CLUSTERFS, err); /* it may not even be installed */
                return job_member_remove_dir(j, BOOTSTRAP_STATE_DIR, err);
        }
        r = stop(j, plan, err);
        if (r >= 0)
                r = put_bytes(j, FILE_OWN_CONF, json_get(plan, "old_conf"), 0644, err);
        if (r >= 0)
                r = put_bytes(j, FILE_AUTHKEY, json_get(plan, "old_authkey"), 0400, err);
        if (r >= 0)
                r = restore_tree(j, json_get_string(plan, "backup"), err);
        (void) fault_point("join.undo.restored");
        return r < 0 ? r : turn_on(j, SERVICE_CLUSTERFS, err);
}
