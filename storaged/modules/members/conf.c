/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes corosync.conf.
 *
 * The new file is written to the cluster directory. Each node's clusterfs passes it on to the local Corosync. A second
 * later, the clusterfs of the writing node makes all nodes reload the file.
 *
 * Every Corosync tells the others which version of the file it uses. So confirming a change needs neither storaged nor
 * a certificate on the other nodes.
 */
#include "modules/members/conf.h"

#include <errno.h>
#include <inttypes.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/thread.h"
#include "modules/ha-state/store.h"
#include "modules/members/command.h"
#include "modules/members/files.h"
#include "modules/members/runtime.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define LOCK_NAME "file-corosync_conf" /* the same lock name that Proxmox VE uses */
#define CONFIRM_S 30
#define RELOAD_AGAIN_USEC (4 * USEC_PER_SEC)
#define FILE_CANDIDATE "/run/storaged/corosync.conf.new"

int job_conf_read(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        int r = job_member_read(j, FILE_SHARED_CONF, &text, NULL, err);

        /* Scripts search for the question at the end of this message, which Proxmox VE prints, too. */
        if (r == -ENOENT || (r >= 0 && coroconf_is_alone(text)))
                return error_set(err, -ENOENT,
                                 MSG(NODE_NOT_CLUSTER_USE,
                                     "node '%s' is not in a cluster: use pvecm create or pvecm add. Corosync's "
                                     "configuration does not exist - is this node part of a cluster?"),
                                 job_get_core(j)->node);
        if (r < 0)
                return r;
        return coroconf_parse(text, ret, err);
}

int job_conf_read_if_any(Job *j, json_object **ret, struct storaged_error *err)
{
        return membership_is_cluster(job_get_core(j)->members) ? job_conf_read(j, ret, err) : 0;
}

/*
 * Writes the proposed configuration to a file for Corosync to test. Logging to stderr is turned on in that file,
 * because Corosync gives most reasons for a rejection only in its log.
 */
static int write_candidate(Job *j, const char *text, struct storaged_error *err)
{
        AUTO(freep) char *verbose = NULL;
        AUTO_JSON *conf = NULL;
        int r = coroconf_parse(text, &conf, err);
        json_object *logging = r < 0 ? NULL : json_ensure(conf, "logging", json_empty_object);

        if (r < 0)
                return r;
        if (json_object_is_type(logging, json_type_object))
                JSON_SET(logging, J_STRING("to_stderr", "yes"));
        verbose = coroconf_format(conf);
        return verbose ? job_member_write(j, FILE_CANDIDATE, verbose, strlen(verbose), 0600, NULL, err)
                       : error_oom(err);
}

/* Returns Corosync's reason for rejecting the file, without the time and the subsystem. */
static const char *get_reason(const ProcResult *result)
{
        const char *line = strstr(result->last_error, "exiting with status") && result->previous_error[0]
                                   ? result->previous_error
                                   : result->last_error;
        const char *text = strstr(line, "] ");

        return text ? text + 2 : line;
}

int job_conf_verify(Job *j, json_object *conf, char **ret, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO(freep) char *path = member_path(job_get_core(j), FILE_CANDIDATE), *text = coroconf_format(conf);

        if (!path || !text)
                return error_oom(err);
        TRY(coroconf_verify(conf, err));
        TRY(write_candidate(j, text, err));
        TRY(job_run(j, (const char *[]) { "corosync", "-t", "-c", path, NULL }, RUNTIME_TIMEOUT_S, &result, err));
        if (result.status != 0)
                return error_set_param(
                        err, -EINVAL, "error0",
                        MSG(COROSYNC_REJECTS_NEW_CONF,
                            "Corosync rejects the new corosync.conf (%s): for details, run corosync -t -c %s"),
                        get_reason(&result), path);
        *ret = TAKE(text);
        return 0;
}

static bool is_online(const Core *c, json_object *node)
{
        const Member *m = membership_find(c->members, coroconf_get_name(node));

        return m && m->is_online;
}

typedef struct Confirmation {
        json_object *conf;
        uint64_t reload_usec;
} Confirmation;

static bool is_behind(json_object *keys, json_object *node, uint64_t version)
{
        uint64_t id = coroconf_get_number(node, "nodeid", 0), running = 0;

        (void) parse_u64(runtime_get(keys, "runtime.members.%" PRIu64 ".config_version", id) ?: "0", &running);
        return running < version && str_eq(runtime_get(keys, "runtime.members.%" PRIu64 ".status", id), "joined");
}

static int check_confirmed(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf behind = STRBUF_INIT;
        AUTO_JSON *keys = NULL;
        Confirmation *w = data;
        uint64_t version = coroconf_get_version(w->conf);
        json_object *node;

        TRY(job_runtime_read(j, "icmap", "runtime.members.", &keys, err));
        for (size_t i = 0; (node = coroconf_get_node(w->conf, i)); i++)
                if (is_behind(keys, node, version))
                        strbuf_addf(&behind, "%s%s", behind.len ? ", " : "", coroconf_get_name(node));
        if (strbuf_error(&behind) < 0)
                return error_oom(err);
        if (behind.len == 0 && membership_get_version(job_get_core(j)->members) >= version)
                return runtime_check_writable(j, NULL, err);
        /* Reload again, because a slow node may have received the file only after the first reload. */
        if (now_usec() >= w->reload_usec) {
                (void) job_run(j, (const char *[]) { "corosync-cfgtool", "-R", NULL }, RUNTIME_TIMEOUT_S, NULL, err);
                w->reload_usec = now_usec() + RELOAD_AGAIN_USEC;
        }
        return error_set(
                err, -ETIME,
                MSG(NOT_IN_USE_CHECK_CLUSTERFS,
                    "it is not in use on %s. Check clusterfs and Corosync's log there, then run pvesm cluster reload"),
                behind.data ?: job_get_core(j)->node);
}

static int confirm(Job *j, json_object *conf, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Confirmation w = { conf, now_usec() + RELOAD_AGAIN_USEC };
        uint64_t version = coroconf_get_version(conf);
        json_object *node;
        int r = job_retry(j, CONFIRM_S, check_confirmed, &w, &why);

        if (r < 0)
                return error_quote(
                        err, r == -ECANCELED ? r : -ETIME, &why,
                        MSG(COROSYNC_CONF_VERSION_WRITTEN, "corosync.conf version %" PRIu64 " was written, but: %s"),
                        version, why.text);
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                if (is_online(job_get_core(j), node))
                        job_log(j, "corosync.conf version %" PRIu64 ": confirmed by %s", version,
                                coroconf_get_name(node));
                else
                        job_log(j,
                                "corosync.conf version %" PRIu64 ": %s is offline; copy " FILE_OWN_CONF
                                " to it before it starts Corosync",
                                version, coroconf_get_name(node));
        return 0;
}

static int write_conf(Job *j, json_object *conf, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        int r;

        if (coroconf_set_number(json_get(conf, "totem"), "config_version", coroconf_get_version(conf) + 1) < 0)
                return error_oom(err);
        TRY(job_conf_verify(j, conf, &text, err));
        (void) fault_point("member.conf.verified");
        r = job_member_write(j, FILE_SHARED_CONF, text, strlen(text), 0640, lock, err);
        (void) fault_point("member.conf.written");
        return r;
}

int job_conf_change(Job *j, conf_edit_fn edit, void *data, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(job_lock(j, LOCK_NAME, false, LOCK_WAIT_EXPIRY_USEC, &lock, err));
        TRY(job_conf_read(j, &conf, err));
        if (TRY(edit(j, conf, data, err)) == 0)
                TRY(write_conf(j, conf, lock, err));
        return confirm(j, conf, err);
}

int conf_check_online(const Core *c, json_object *conf, struct storaged_error *err)
{
        json_object *node;

        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                if (!is_online(c, node))
                        return error_set(err, -EHOSTDOWN,
                                         MSG(OFFLINE_START_SWITCH_OFF_GOOD,
                                             "node '%s' is offline: start it, or switch it off "
                                             "for good and remove it with pvecm delnode%s"),
                                         coroconf_get_name(node), coroconf_get_device(conf) ? " --force" : "");
        return 0;
}

int conf_check_no_device(json_object *conf, struct storaged_error *err)
{
        if (coroconf_get_device(conf))
                return error_set(err, -EBUSY,
                                 MSG(CLUSTER_HAS_QUORUM_DEVICE, "the cluster has a quorum device: run pvecm qdevice "
                                                                "remove first, and set it up again afterwards"));
        return 0;
}

/* --- changing votes and removing members in corosync.conf */

typedef struct Votes {
        const char *node;
        unsigned votes;
} Votes;

int conf_drop_overrides(json_object *conf)
{
        json_object *section = json_get(conf, "quorum");

        if (json_get(section, "expected_votes"))
                json_object_object_del(section, "expected_votes");
        /*
         * Set two_node to 0 instead of removing it, because on a reload Corosync keeps the old value of a missing key.
         */
        return json_get(section, "two_node") ? coroconf_set_number(section, "two_node", 0) : 0;
}

static uint64_t count_votes(const Core *c, json_object *conf, bool only_online)
{
        json_object *node;
        uint64_t n = 0;

        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                n += !only_online || is_online(c, node) ? coroconf_get_votes(node) : 0;
        return n;
}

int conf_recount(const Core *c, json_object *conf, struct storaged_error *err)
{
        uint64_t all = count_votes(c, conf, false), online = count_votes(c, conf, true);

        if (conf_drop_overrides(conf) < 0)
                return error_oom(err);
        if (online <= all / 2)
                return error_set(err, -EBUSY,
                                 MSG(ONLINE_NODES_VOTES_LOSE_QUORUM,
                                     "the online nodes would have %" PRIu64 " of %" PRIu64
                                     " votes and lose their quorum: start the other nodes first, or remove lost ones "
                                     "with pvecm delnode --force"),
                                 online, all);
        return conf_check_no_device(conf, err);
}

static int edit_votes(Job *j, json_object *conf, void *data, struct storaged_error *err)
{
        const Votes *v = data;
        json_object *node = coroconf_find_node(conf, v->node);

        if (!node)
                return error_set(err, -ENOENT, MSG(NO_SUCH_NODE_COROSYNC_CONF, "no such node '%s' in corosync.conf"),
                                 v->node);
        if (coroconf_get_votes(node) == v->votes)
                return CONF_E_UNCHANGED;
        if (coroconf_set_number(node, "quorum_votes", v->votes) < 0)
                return error_oom(err);
        return conf_recount(job_get_core(j), conf, err);
}

int job_conf_set_votes(Job *j, const char *node, unsigned votes, struct storaged_error *err)
{
        return job_conf_change(j, edit_votes, &(Votes) { node, votes }, err);
}

static int edit_remove(Job *j, json_object *conf, void *name, struct storaged_error *err)
{
        const json_object *node = coroconf_find_node(conf, name);

        if (!node)
                return CONF_E_UNCHANGED;
        coroconf_remove(json_get(conf, "nodelist"), "node", node);
        return conf_recount(job_get_core(j), conf, err);
}

int job_conf_remove_node(Job *j, const char *node, struct storaged_error *err)
{
        return job_conf_change(j, edit_remove, (void *) node, err);
}

static int edit_remove_lost(Job *j, json_object *conf, void *name, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        json_object *node;

        coroconf_remove(json_get(conf, "nodelist"), "node", coroconf_find_node(conf, name));
        if (coroconf_get_device(conf))
                json_object_object_del(json_get(conf, "quorum"), "device");
        if (count_votes(c, conf, true) > count_votes(c, conf, false) / 2)
                return conf_recount(c, conf, err);
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++) {
                if (is_online(c, node))
                        continue;
                job_log(j, "node %s is offline, too, and loses its vote: restore it with pvecm votes",
                        coroconf_get_name(node));
                if (coroconf_set_number(node, "quorum_votes", 0) < 0)
                        return error_oom(err);
        }
        return conf_recount(c, conf, err);
}

int job_conf_remove_lost_node(Job *j, const char *node, struct storaged_error *err)
{
        return job_conf_change(j, edit_remove_lost, (void *) node, err);
}

/* --- the commands that set votes, set the expected votes and reload Corosync */

static int set_votes(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_conf_set_votes(j, json_get_string(args, "member"), (unsigned) coroconf_get_number(args, "votes", 1),
                                  err);
}

const MemberCommand command_set_votes = { .has_task = true, .is_change = true, .run = set_votes };

static int edit_nothing(Job *j, json_object *conf, void *data, struct storaged_error *err)
{
        (void) j, (void) conf, (void) data, (void) err;
        return 0;
}

static int reload(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) args, (void) ret;
        return job_conf_change(j, edit_nothing, NULL, err);
}

const MemberCommand command_reload = { .has_task = true, .is_change = true, .run = reload };

/* Explains a refusal of Corosync, which only says CS_ERR_INVALID_PARAM. */
static int check_voters(const Core *c, uint64_t expected, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf others = STRBUF_INIT;
        const uint64_t votes = membership_count_votes(c->members, true);

        MEMBER_EACH (m, c->members)
                if (m->is_online && !m->is_local)
                        strbuf_addf(&others, "%s%s", others.len > 0 ? ", " : "", m->name);
        if (votes <= expected || others.len == 0)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(VOTES_PRESENT_BECAUSE_COROSYNC,
                             "%u votes are present, because Corosync also runs on %s: to go on "
                             "without a node, run `systemctl stop corosync` there first"),
                         (unsigned) votes, others.data);
}

static int set_expected(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *votes = json_get_string(args, "expected");
        const uint64_t expected = coroconf_get_number(args, "expected", 0);
        Membership *members = job_get_core(j)->members;
        AUTO_JSON *conf = NULL;
        int r;

        (void) ret;
        TRY(job_conf_read(j, &conf, err));
        if (ha_is_used(job_get_core(j)) && !member_get_flag(args, "force"))
                return error_set(err, -EBUSY,
                                 MSG(QUORUM_HA_START_GUESTS_MISSING,
                                     "with a quorum, HA would start the guests of the missing nodes here, and they may "
                                     "still run there: switch those nodes off, and add --force"));
        r = job_run(j, (const char *[]) { "corosync-quorumtool", "-e", votes, NULL }, RUNTIME_TIMEOUT_S, NULL, err);
        if (r < 0) {
                TRY(check_voters(job_get_core(j), expected, err));
                return r;
        }
        if (expected < membership_count_votes(members, true) + membership_count_votes(members, false))
                membership_note_lowered_votes(members);
        log_warning("the expected votes were set to %s by hand", votes);
        return 0;
}

const MemberCommand command_expected = { .is_change = true, .run = set_expected };
