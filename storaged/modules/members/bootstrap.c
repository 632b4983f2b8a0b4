/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the steps that create or join a cluster.
 *
 * A journal on the node's own disk names the next step. After a crash, that step runs again. If the journal has the
 * member `failure`, the steps are undone instead.
 *
 * Invariant: Corosync and clusterfs are disabled while their files are replaced. So after a reboot, the node neither
 * joins the cluster with its old /etc/pve, nor runs standalone with the cluster's /etc/pve.
 */
#include "modules/members/bootstrap.h"

#include <errno.h>

#include "base/fault.h"
#include "base/guard.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/lockspaces.h"
#include "modules/members/ready.h"
#include "modules/members/record-kinds.h"
#include "modules/members/ring-key.h"
#include "modules/members/runtime.h"
#include "modules/members/services.h"
#include "wire/config/coroconf.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/protocol/join.h"

#define TIMEOUT_S 120

static bool is_plain(const Core *c)
{
        return !member_file_exists(c, BOOTSTRAP_STATE_DIR "/clusterfs.db");
}

static bool has_journal(const Core *c)
{
        return record_exists(&c->paths, &join_record_kind, NULL) > 0;
}

int job_bootstrap_check(Job *j, struct storaged_error *err)
{
        static const char *const unfit[] = { "(", "!",  "-type", "d",      "!", "-type",
                                             "f", "-o", "-size", "+1024k", ")", NULL };
        AUTO(freep) char *found = NULL;
        const Core *c = job_get_core(j);
        int r;

        if (has_journal(c))
                return error_set(err, -EBUSY,
                                 MSG(EARLIER_CREATE_JOIN_UNFINISHED,
                                     "an earlier create or join is unfinished (/var/lib/storaged/join.json): restart "
                                     "storaged to finish it"));
        if (!coroconf_is_name(c->node))
                return error_set(err, -EINVAL,
                                 MSG(INVALID_NODE_NAME_HOST,
                                     "invalid node name '%s': use letters, digits and '-' in the host name"),
                                 c->node);
        r = job_run(j, (const char *[]) { "corosync", "-v", NULL }, RUNTIME_TIMEOUT_S, NULL, err);
        if (r == -ENOENT)
                return error_set(err, r,
                                 MSG(COROSYNC_MISSING_INSTALL_PACKAGE,
                                     "Corosync is missing: install the package storaged-clusterfs"));
        if (r < 0)
                return r;
        TRY(job_lockspaces_check_left(j, c->node, err));
        if (is_plain(c))
                TRY(job_member_find(j, unfit, &found, err));
        if (found)
                return error_set(
                        err, -EINVAL,
                        MSG(CLUSTERFS_HOLDS_ONLY_DIRECTORIES,
                            "clusterfs holds only directories and regular files up to 1 MiB: move %s elsewhere"),
                        found);
        return 0;
}

/* --- the steps of creating and joining a cluster. Each step gets the plan as its `data`. */

static int turn_on(Job *j, const char *service, struct storaged_error *err)
{
        TRY(job_service(j, "enable", service, err));
        return job_service(j, "start", service, err);
}

static int turn_off(Job *j, const char *service, struct storaged_error *err)
{
        TRY(job_service(j, "disable", service, err));
        return job_service(j, "stop", service, err);
}

/* Converts a plain /etc/pve directory into a tree that clusterfs serves in local mode. */
static int adopt(Job *j, void *plan, struct storaged_error *err)
{
        if (!json_get_bool(plan, "was_plain", false))
                return 0;
        if (!member_file_exists(job_get_core(j), BOOTSTRAP_STATE_DIR "/clusterfs.db"))
                TRY(job_member_write(j, BOOTSTRAP_STATE_DIR "/import", "", 0, 0600, NULL, err));
        return job_service(j, "start", SERVICE_CLUSTERFS, err);
}

static int stop(Job *j, void *plan, struct storaged_error *err)
{
        (void) plan;
        TRY(turn_off(j, SERVICE_CLUSTERFS, err));
        return turn_off(j, SERVICE_COROSYNC, err);
}

static int back_up(Job *j, void *plan, struct storaged_error *err)
{
        const char *backup = json_get_string(plan, "backup");
        const Core *c = job_get_core(j);

        job_log(j, "it is kept in %s", backup);
        return member_file_exists(c, backup) ? 0 : member_file_rename(c, BOOTSTRAP_STATE_DIR, backup, err);
}

/* Writes the file, or removes it if `content` is NULL. */
static int put_bytes(Job *j, const char *file, json_object *content, mode_t mode, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf bytes = STRBUF_INIT;

        if (content && join_key_from_json(content, &bytes) < 0)
                return error_set(err, -EINVAL, MSG(INVALID_CONTENT, "invalid content for %s"), file);
        return job_member_write(j, file, bytes.data, bytes.len, mode, NULL, err);
}

static int install(Job *j, void *plan, struct storaged_error *err)
{
        const char *conf = json_get_string(plan, "corosync_conf");
        TRY(job_service(j, "stop", SERVICE_COROSYNC, err)); /* after a reboot, dlm.service may have started Corosync */
        /* Drop any pending key, so that a former cluster's key is not distributed in the new cluster. */
        TRY(job_ring_key_forget(j, err));
        TRY(put_bytes(j, FILE_AUTHKEY, json_get(plan, "corosync_authkey"), 0400, err));
        return job_member_write(j, FILE_OWN_CONF, conf, strlen(conf), 0644, NULL, err);
}

static int start(Job *j, void *plan, struct storaged_error *err)
{
        (void) plan;
        TRY(turn_on(j, SERVICE_COROSYNC, err));
        return turn_on(j, SERVICE_CLUSTERFS, err);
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
                                 MSG(COROSYNC_REACHES_NO_MEMBER,
                                     "Corosync reaches no member: check its log, the addresses of "
                                     "the links, and that UDP ports 5405 to 5412 are open"));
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
 * Announces this node's vote to Corosync before the configuration is reloaded. Otherwise the other nodes might raise
 * the expected votes first, and a cluster of two nodes would briefly lose its quorum.
 */
static int announce_votes(Job *j, const char *votes, struct storaged_error *err)
{
        int r = job_run(j, (const char *[]) { "corosync-quorumtool", "-v", votes, NULL }, RUNTIME_TIMEOUT_S, NULL, err);

        (void) fault_point("join.announced");
        return r;
}

/*
 * Removes the records that a join makes obsolete. This is done in the last step, because an undo could not bring them
 * back.
 */
static int drop_records(Job *j, struct storaged_error *err)
{
        RECORD_KIND_EACH (kind)
                if (kind->join == JOIN_DROPPED)
                        TRY(job_member_remove_records(j, kind, NULL, err));
        return 0;
}

/*
 * Gives this node its vote, once all nodes are online. An offline node would miss the change, and Corosync would refuse
 * that node when it returns.
 */
static int vote(Job *j, void *plan, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        const Core *c = job_get_core(j);
        TRY(drop_records(j, err));
        TRY(job_conf_read(j, &conf, err));
        if (!member_get_flag(plan, "force") || count_online(c) < 2)
                TRY(conf_check_online(c, conf, err));
        TRY(announce_votes(j, json_get_string(plan, "votes") ?: "1", err));
        return job_conf_set_votes(j, c->node, (unsigned) coroconf_get_number(plan, "votes", 1), err);
}

static int restore_tree(Job *j, const char *backup, struct storaged_error *err)
{
        int r;

        if (!backup || !member_file_exists(job_get_core(j), backup))
                return 0;
        r = job_member_remove_dir(j, BOOTSTRAP_STATE_DIR, err);
        (void) fault_point("join.undo.removed");
        if (r < 0)
                return r;
        return member_file_rename(job_get_core(j), backup, BOOTSTRAP_STATE_DIR, err);
}

/*
 * Undoes the step `adopt`, which has converted /etc/pve for clusterfs. If a later step has already begun, the node
 * keeps using clusterfs, with the previous contents of /etc/pve.
 */
static int undo_adopt(Job *j, void *plan, struct storaged_error *err)
{
        if (!str_eq(json_get_string(plan, "step"), "adopt") || !json_get_bool(plan, "was_plain", false))
                return 0;
        (void) job_service(j, "stop", SERVICE_CLUSTERFS, err); /* the service may not even be installed */
        return job_member_remove_dir(j, BOOTSTRAP_STATE_DIR, err);
}

/* Undoes `stop` and all steps after it at once, because the services must be disabled meanwhile. */
static int restore(Job *j, void *plan, struct storaged_error *err)
{
        int r;

        TRY(stop(j, plan, err));
        TRY(put_bytes(j, FILE_OWN_CONF, json_get(plan, "old_conf"), 0644, err));
        TRY(put_bytes(j, FILE_AUTHKEY, json_get(plan, "old_authkey"), 0400, err));
        r = restore_tree(j, json_get_string(plan, "backup"), err);
        (void) fault_point("join.undo.restored");
        if (r < 0)
                return r;
        return turn_on(j, SERVICE_CLUSTERFS, err);
}

/* --- the lists of steps for creating and for joining a cluster */

enum { RETRIED = 1 }; /* a step with this flag is retried until the plan's timeout */

static const Step create_steps[] = {
        { "adopt", MSG(PREPARING_CLUSTER_FS, "preparing the cluster file system"), adopt, undo_adopt },
        { "stop", MSG(STOPPING_CLUSTERFS_COROSYNC, "stopping clusterfs and Corosync"), stop, restore },
        { "install", MSG(WRITING_COROSYNC_CONF_KEY, "writing corosync.conf and its key"), install },
        { "start", MSG(STARTING_COROSYNC_CLUSTERFS, "starting Corosync and clusterfs"), start },
        { "sync", MSG(WAITING_QUORUM, "waiting for quorum"), ready_check_tree, .flags = RETRIED },
        { "publish", MSG(COPYING_COROSYNC_CONF_ETC_PVE, "copying corosync.conf to /etc/pve"), publish, .is_final = true,
          .flags = RETRIED, .detail = "copy " FILE_OWN_CONF " there" },
        { "certify", MSG(CREATING_CERTIFICATES, "creating certificates"), ready_check_certificates, .is_final = true,
          .flags = RETRIED, .detail = MSG(RUN_PVECM_UPDATECERTS, "run pvecm updatecerts") },
        { 0 },
};

static const Step join_steps[] = {
        { "adopt", MSG(PREPARING_CLUSTER_FS, "preparing the cluster file system"), adopt, undo_adopt },
        { "stop", MSG(STOPPING_CLUSTERFS_COROSYNC, "stopping clusterfs and Corosync"), stop, restore },
        { "backup", MSG(SETTING_NODE_ETC_PVE_ASIDE, "setting this node's /etc/pve aside"), back_up },
        { "install", MSG(WRITING_COROSYNC_CONF_KEY, "writing corosync.conf and its key"), install },
        { "start", MSG(STARTING_COROSYNC_CLUSTERFS, "starting Corosync and clusterfs"), start },
        { "sync", MSG(WAITING_CLUSTER_FILES, "waiting for the cluster's files"), get_tree, .flags = RETRIED },
        { "certify", MSG(CONNECTING_OTHER_NODES, "connecting to the other nodes"), ready_check_certificates,
          .flags = RETRIED },
        { "vote", MSG(GETTING_NODE_VOTE, "getting this node's vote"), vote, .is_final = true, .flags = RETRIED,
          .detail = MSG(RUN_PVECM_VOTES_NODE, "run pvecm votes NODE 1") },
        { 0 },
};

static int note(Job *j, json_object *plan, const char *key, const char *value, struct storaged_error *err)
{
        JSON_SET(plan, J_STRING(key, value));
        return job_record_write(j, &join_record_kind, NULL, plan, NULL, err);
}

static int forget(Job *j, struct storaged_error *err)
{
        return job_record_remove(j, &join_record_kind, NULL, NULL, err);
}

static int save_step(Job *j, StepRun *run, struct storaged_error *err)
{
        TRY(note(j, run->data, "step", run->step->name, err));
        job_log(j, "%s", run->step->title);
        return 0;
}

static int call_step(Job *j, StepRun *run, job_part fn, struct storaged_error *err)
{
        uint64_t timeout_s = run->step->flags & RETRIED ? coroconf_get_number(run->data, "timeout", TIMEOUT_S) : 0;

        return job_retry(j, (unsigned) timeout_s, fn, run->data, err);
}

const Procedure create_procedure = { create_steps, .fault_after = "join.*", .save = save_step, .call = call_step };
const Procedure join_procedure = { join_steps, .fault_after = "join.*", .save = save_step, .call = call_step };

/* --- running, resuming and rolling back the steps */

static int roll_back(Job *j, StepRun *run, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *plan = run->data;
        const char *failure = json_get_string(plan, "failure");

        job_undo(j);
        job_log(j, "restoring this node's previous configuration");
        if (job_steps_undo(j, run, &why) < 0 || forget(j, &why) < 0)
                return error_quote(err, -EIO, &why,
                                   MSG(UNDO_FAILED_TOO, "%s. The undo failed, too: %s. Restart storaged to repeat it"),
                                   failure, why.text);
        return error_set(
                err, -EIO, MSG(NODE_HAS_PREVIOUS_CONFIG, "%s. This node has its previous configuration%s%s"), failure,
                is_plain(job_get_core(j)) ? "; restart storaged to use it" : "",
                json_get(plan, "backup")
                        ? ". The cluster still lists it, without a vote: join again, or run pvecm delnode there"
                        : "");
}

static int fail(Job *j, StepRun *run, struct storaged_error *err)
{
        const struct storaged_error why = *err;
        int r;

        if (job_get_core(j)->is_stopping)
                return -ECANCELED;
        if (!steps_can_undo(run)) {
                (void) forget(j, err); /* if the journal can't be removed, the next start of storaged tries again */
                return error_quote(
                        err, -EIO, &why,
                        MSG(NODE_MEMBER_BUT_FAILED, "this node is a member, but %s failed: %s. To finish, %s"),
                        run->step->title, why.text, (const char *) run->step->detail);
        }
        r = note(j, run->data, "failure", why.text, err);
        return json_get(run->data, "failure") ? roll_back(j, run, err) : r;
}

static int proceed(Job *j, json_object *plan, struct storaged_error *err)
{
        const Procedure *p = json_get(plan, "backup") ? &join_procedure : &create_procedure;
        const char *next = json_get_string(plan, "step");
        StepRun run = { p, plan, next ? steps_find(p, next) : p->steps };

        if (!run.step)
                return record_damaged(&job_get_core(j)->paths, &join_record_kind, NULL, err);
        /* Guard the cluster directory, so that it is neither read nor changed while clusterfs is not mounted on it. */
        if (guard_set(job_get_core(j)->paths.cluster) < 0)
                return error_oom(err);
        if (json_get_string(plan, "failure"))
                return roll_back(j, &run, err);
        if (job_steps_run(j, &run, err) < 0)
                return fail(j, &run, err);
        job_log(j, "node '%s' is a member of the cluster", job_get_core(j)->node);
        return forget(j, err);
}

static int remember(Job *j, json_object *plan, const char *key, const char *file, struct storaged_error *err)
{
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r;

        if (!member_file_exists(job_get_core(j), file))
                return 0;
        r = TRY(job_member_read(j, file, &bytes, &len, err));
        JSON_SET(plan, J_VALUE(key, json_checked(join_key_to_json(bytes, len))));
        return r;
}

int job_bootstrap_run(Job *j, json_object *plan, struct storaged_error *err)
{
        TRY(remember(j, plan, "old_conf", FILE_OWN_CONF, err));
        TRY(remember(j, plan, "old_authkey", FILE_AUTHKEY, err));
        JSON_SET(plan, J_BOOL01("was_plain", is_plain(job_get_core(j))));
        return proceed(j, plan, err);
}

static int resume(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;
        int r = TRY(job_record_read(j, &join_record_kind, NULL, &plan, err));

        (void) args, (void) ret;
        return !plan ? r : proceed(j, plan, err);
}

static void on_resumed(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err)
                log_error("the interrupted create or join of a cluster failed: %s", err->text);
}

static int run_resume(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        static const MemberCommand command = { .has_task = true, .is_sync = true, .is_exclusive = true, .run = resume };

        (void) data;
        return job_member_run(j, &command, NULL, "root@pam", ret, err);
}

static void on_start(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (has_journal(c))
                job_begin(c, &(JobSpec) { .name = "clusterjoin", .id = "", .run = run_resume }, on_resumed, NULL);
}

const BackgroundTask bootstrap_background_task = { .wake_on = WAKE_ON_START, .on_event = on_start };
