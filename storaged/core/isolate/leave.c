/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The node's way out, and back. Either copy of corosync.conf would restore the other one, so both are removed while
 * Corosync is masked and clusterfs is held in local mode.
 *
 * Invariant, also across a reboot: while the tree can be changed alone, Corosync can't start.
 */
#include "core/isolate/isolate.h"

#include <errno.h>

#include "base/fault.h"
#include "cluster/membership.h"
#include "core/isolate/tree.h"
#include "core/members/files.h"
#include "core/members/ring-key.h"
#include "core/members/runtime.h"
#include "core/members/services.h"

#define FILE_LOCAL "/var/lib/storaged/clusterfs/local"
#define FILE_KEPT_CONF DIR_UNDO_NODE "/corosync.conf"
#define FILE_KEPT_KEY DIR_UNDO_NODE "/authkey"
#define REJOIN_S 60

typedef struct Action {
        const char *fault; /* the point after it; NULL ends a table */
        enum { CONTROL, CREATE, REMOVE, REMOVE_KEY, RESTORE } kind;
        const char *object, *verb;
} Action;

static const Action way_out[] = {
        { "isolate.disabled", CONTROL, SERVICE_COROSYNC, "disable" }, /* first: a masked unit can't be disabled */
        { "isolate.masked", CONTROL, SERVICE_COROSYNC, "mask" },
        { "isolate.corosync-stopped", CONTROL, SERVICE_COROSYNC, "stop" },
        { "isolate.marked", CREATE, .object = FILE_LOCAL },
        { "isolate.clusterfs-stopped", CONTROL, SERVICE_CLUSTERFS, "stop" },
        { "isolate.local", CONTROL, SERVICE_CLUSTERFS, "start" },
        { "isolate.shared-conf-removed", REMOVE, .object = FILE_SHARED_CONF },
        { "isolate.own-conf-removed", REMOVE, .object = FILE_OWN_CONF },
        { "isolate.key-removed", .kind = REMOVE_KEY },
        /* With --sync log or normal, the removal from the tree is only safe on disk after a stop. */
        { "isolate.flushed", CONTROL, SERVICE_CLUSTERFS, "stop" },
        { "isolate.unmarked", REMOVE, .object = FILE_LOCAL },
        { "isolate.restarted", CONTROL, SERVICE_CLUSTERFS, "start" },
        { "isolate.unmasked", CONTROL, SERVICE_COROSYNC, "unmask" },
        { 0 },
};

static const Action way_back[] = {
        { "isolate.undo.stopped", CONTROL, SERVICE_CLUSTERFS, "stop" },
        { "isolate.undo.unmarked", REMOVE, .object = FILE_LOCAL },
        { "isolate.undo.restored", .kind = RESTORE },
        { "isolate.undo.unmasked", CONTROL, SERVICE_COROSYNC, "unmask" },
        { "isolate.undo.enabled", CONTROL, SERVICE_COROSYNC, "enable" },
        { "isolate.undo.corosync-started", CONTROL, SERVICE_COROSYNC, "start" },
        { "isolate.undo.clusterfs-started", CONTROL, SERVICE_CLUSTERFS, "start" },
        { 0 },
};

static int copy(Job *j, const char *from, const char *to, mode_t mode, struct storaged_error *err)
{
        AUTO(freep) char *data = NULL;
        size_t len = 0;
        int r = job_member_read(j, from, &data, &len, err);

        return r < 0 ? r : job_member_write(j, to, data, len, mode, NULL, err);
}

static int act(Job *j, const Action *a, const char *key_file, struct storaged_error *err)
{
        int r;

        switch (a->kind) {
        case CONTROL:
                return job_service(j, a->verb, a->object, err);
        case CREATE:
                return job_member_write(j, a->object, "", 0, 0600, NULL, err);
        case REMOVE:
                return job_member_write(j, a->object, NULL, 0, 0, NULL, err);
        case REMOVE_KEY:
                return job_member_write(j, key_file ?: FILE_AUTHKEY, NULL, 0, 0, NULL, err);
        default:
                r = key_file ? copy(j, FILE_KEPT_KEY, key_file, 0400, err) : 0;
                return r < 0 ? r : copy(j, FILE_KEPT_CONF, FILE_OWN_CONF, 0644, err);
        }
}

static int follow(Job *j, const Action *way, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        int r = job_member_read_conf(j, FILE_KEPT_CONF, &conf, err);

        job_undo(j);
        for (const Action *a = way; r >= 0 && a->fault; a++) {
                r = act(j, a, ring_key_get_file(job_get_core(j), conf), err);
                if (r >= 0 && (r = fault_point(a->fault)) < 0)
                        (void) error_set(err, r, "%s: %s", a->fault, strerror(-r));
        }
        return r;
}

/* The kept corosync.conf comes last: it says that this is done. */
static int prepare(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        const char *key_file;
        json_object *entry;
        int r = job_member_read_conf(j, FILE_OWN_CONF, &conf, err);

        if (r < 0)
                return r;
        entry = coroconf_find_node(conf, node);
        if (entry && coroconf_get_votes(entry) > 0)
                return error_set(err, -EBUSY,
                                 "node '%s' still has a vote in " FILE_OWN_CONF ": the others could lose their quorum",
                                 node);
        key_file = ring_key_get_file(job_get_core(j), conf);
        r = job_isolate_backup(j, node, err);
        if (r >= 0 && key_file)
                r = copy(j, key_file, FILE_KEPT_KEY, 0400, err);
        (void) fault_point("isolate.kept");
        return r < 0 ? r : copy(j, FILE_OWN_CONF, FILE_KEPT_CONF, 0600, err);
}

int job_isolate_leave(Job *j, const char *node, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        int r = services_check(c, err);

        if (r >= 0 && !member_file_exists(c, FILE_KEPT_CONF)) {
                if (!membership_is_cluster(c->members))
                        return 0;
                r = prepare(j, node, err);
        }
        if (r >= 0)
                r = follow(j, way_out, err);
        if (r >= 0)
                job_log(j, "node '%s' runs alone: Corosync is disabled, clusterfs is in local mode", node);
        return r;
}

int job_isolate_rejoin(Job *j, const char *node, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        int r;

        if (!member_file_exists(c, FILE_KEPT_CONF))
                return membership_is_cluster(c->members) ? 0
                                                         : error_set(err, -ENOENT,
                                                                     "node '%s' has dropped the cluster's keys: it can "
                                                                     "only join anew, with pvecm add",
                                                                     node);
        r = follow(j, way_back, err);
        if (r < 0)
                return r;
        if (job_retry(j, REJOIN_S, runtime_check_writable, NULL, &why) >= 0)
                return job_member_remove_dir(j, DIR_UNDO_NODE, err);
        r = follow(j, way_out, err);
        return r < 0 ? r
                     : error_set(err, -EHOSTDOWN, "the cluster did not take node '%s' back, so it runs alone again: %s",
                                 node, why.text);
}
