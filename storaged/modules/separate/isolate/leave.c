/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes this node out of the cluster, or makes it rejoin.
 *
 * corosync.conf exists both in /etc/pve and on the node's own disk, and either copy would restore the other. So both
 * are removed while Corosync's unit is masked and clusterfs is held in local mode.
 *
 * Invariant, also across a reboot: Corosync can't start while the node can change its /etc/pve tree without the
 * cluster.
 */
#include "base/try.h"
#include "modules/separate/isolate/isolate.h"

#include <errno.h>

#include "base/fault.h"
#include "cluster/membership.h"
#include "core/job/steps.h"
#include "modules/members/files.h"
#include "modules/members/ring-key.h"
#include "modules/members/runtime.h"
#include "modules/members/services.h"
#include "modules/separate/isolate/tree.h"
#include "wire/error-objects.h"

#define FILE_LOCAL "/var/lib/storaged/clusterfs/local"
#define FILE_KEPT_CONF DIR_UNDO_NODE "/corosync.conf"
#define FILE_KEPT_KEY DIR_UNDO_NODE "/authkey"
#define REJOIN_S 60

typedef struct Way {
        StepRun run;
        json_object *conf; /* the corosync.conf that was saved for rejoining */
} Way;

static int copy(Job *j, const char *from, const char *to, mode_t mode, struct storaged_error *err)
{
        AUTO(freep) char *data = NULL;
        size_t len = 0;

        TRY(job_member_read(j, from, &data, &len, err));
        return job_member_write(j, to, data, len, mode, NULL, err);
}

static int control(Job *j, void *way, struct storaged_error *err)
{
        const char *const *words = ((Way *) way)->run.step->detail;

        return job_service(j, words[0], words[1], err);
}

static int create_file(Job *j, void *way, struct storaged_error *err)
{
        return job_member_write(j, ((Way *) way)->run.step->detail, "", 0, 0600, NULL, err);
}

static int remove_file(Job *j, void *way, struct storaged_error *err)
{
        return job_member_write(j, ((Way *) way)->run.step->detail, NULL, 0, 0, NULL, err);
}

static int remove_key(Job *j, void *way, struct storaged_error *err)
{
        const char *key_file = ring_key_get_file(job_get_core(j), ((Way *) way)->conf);

        return job_member_write(j, key_file ?: FILE_AUTHKEY, NULL, 0, 0, NULL, err);
}

static int restore_files(Job *j, void *way, struct storaged_error *err)
{
        const char *key_file = ring_key_get_file(job_get_core(j), ((Way *) way)->conf);
        if (key_file)
                TRY(copy(j, FILE_KEPT_KEY, key_file, 0400, err));
        return copy(j, FILE_KEPT_CONF, FILE_OWN_CONF, 0644, err);
}

#define CONTROL(verb, service)                          \
        .run = control, .detail = (const char *const[]) \
        {                                               \
                verb, service                           \
        }
#define REMOVE(file) .run = remove_file, .detail = (file)

/*
 * The steps that take this node out of the cluster. They need no journal, because all of them are repeated after a
 * crash. Each step is named after the fault injection point that follows it.
 */
static const Step steps_out[] = {
        { "isolate.disabled", CONTROL("disable", SERVICE_COROSYNC) }, /* first: a masked unit can't be disabled */
        { "isolate.masked", CONTROL("mask", SERVICE_COROSYNC) },
        { "isolate.corosync-stopped", CONTROL("stop", SERVICE_COROSYNC) },
        { "isolate.marked", .run = create_file, .detail = FILE_LOCAL },
        { "isolate.clusterfs-stopped", CONTROL("stop", SERVICE_CLUSTERFS) },
        { "isolate.local", CONTROL("start", SERVICE_CLUSTERFS) },
        { "isolate.shared-conf-removed", REMOVE(FILE_SHARED_CONF) },
        { "isolate.own-conf-removed", REMOVE(FILE_OWN_CONF) },
        { "isolate.key-removed", .run = remove_key },
        /*
         * Stop clusterfs to make the removal from /etc/pve durable. With `--sync log` or `--sync normal`, only a stop
         * guarantees that.
         */
        { "isolate.flushed", CONTROL("stop", SERVICE_CLUSTERFS) },
        { "isolate.unmarked", REMOVE(FILE_LOCAL) },
        { "isolate.restarted", CONTROL("start", SERVICE_CLUSTERFS) },
        { "isolate.unmasked", CONTROL("unmask", SERVICE_COROSYNC) },
        { 0 },
};

static const Step steps_back[] = {
        { "isolate.undo.stopped", CONTROL("stop", SERVICE_CLUSTERFS) },
        { "isolate.undo.unmarked", REMOVE(FILE_LOCAL) },
        { "isolate.undo.restored", .run = restore_files },
        { "isolate.undo.unmasked", CONTROL("unmask", SERVICE_COROSYNC) },
        { "isolate.undo.enabled", CONTROL("enable", SERVICE_COROSYNC) },
        { "isolate.undo.corosync-started", CONTROL("start", SERVICE_COROSYNC) },
        { "isolate.undo.clusterfs-started", CONTROL("start", SERVICE_CLUSTERFS) },
        { 0 },
};

const Procedure isolate_way_out = { steps_out, .fault_after = "*" };
const Procedure isolate_way_back = { steps_back, .fault_after = "*" };

static int follow(Job *j, const Procedure *procedure, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        int r = job_member_read_conf(j, FILE_KEPT_CONF, &conf, err);
        Way way = { { procedure, &way }, conf };

        job_undo(j);
        if (r < 0)
                return r;
        return job_steps_run(j, &way.run, err);
}

/* Saves what rejoining needs. corosync.conf is copied last, because that copy shows that the preparation is done. */
static int prepare(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        const char *key_file;
        json_object *entry;
        int r;

        TRY(job_member_read_conf(j, FILE_OWN_CONF, &conf, err));
        entry = coroconf_find_node(conf, node);
        if (entry && coroconf_get_votes(entry) > 0)
                return error_set(err, -EBUSY,
                                 MSG(NODE_STILL_HAS_VOTE, "node '%s' still has a vote in " FILE_OWN_CONF
                                                          ": the others could lose their quorum"),
                                 node);
        key_file = ring_key_get_file(job_get_core(j), conf);
        r = job_isolate_backup(j, node, err);
        if (r >= 0 && key_file)
                r = copy(j, key_file, FILE_KEPT_KEY, 0400, err);
        (void) fault_point("isolate.kept");
        if (r < 0)
                return r;
        return copy(j, FILE_OWN_CONF, FILE_KEPT_CONF, 0600, err);
}

int job_isolate_leave(Job *j, const char *node, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (services_belong_to_pve(c))
                return job_isolate_check_pve_node(j, node, err);
        TRY(services_check(c, err));
        if (!member_file_exists(c, FILE_KEPT_CONF)) {
                if (!membership_is_cluster(c->members))
                        return 0;
                TRY(prepare(j, node, err));
        }
        TRY(follow(j, &isolate_way_out, err));
        job_log(j, "node '%s' runs alone: Corosync is disabled, clusterfs is in local mode", node);
        return 0;
}

int job_isolate_rejoin(Job *j, const char *node, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);

        if (!member_file_exists(c, FILE_KEPT_CONF))
                return membership_is_cluster(c->members)
                               ? 0
                               : error_set(err, -ENOENT,
                                           MSG(NODE_DROPPED_CLUSTER_KEYS, "node '%s' has dropped the cluster's keys: "
                                                                          "it can only join anew, with pvecm add"),
                                           node);
        TRY(follow(j, &isolate_way_back, err));
        if (job_retry(j, REJOIN_S, runtime_check_writable, NULL, &why) >= 0)
                return job_member_remove_dir(j, DIR_UNDO_NODE, err);
        TRY(follow(j, &isolate_way_out, err));
        return error_quote(
                err, -EHOSTDOWN, &why,
                MSG(CLUSTER_NOT_TAKE_NODE_BACK, "the cluster did not take node '%s' back, so it runs alone again: %s"),
                node, why.text);
}
