/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The connection to the storage's pool and namespace. */
#include "rbd/store.h"

#include <errno.h>
#include <stdlib.h>

#include "base/message.h"

#define NAMESPACE_S 1 /* it leaves the status time to ask other OSDs */

const char *store_place(const RbdStore *s, char *buf, size_t size)
{
        (void) snprintf(buf, size,
                        s->namespace ? MSG(POOL_NAMESPACE, "pool '%.100s', namespace '%.100s'") : "pool '%.100s'",
                        s->pool, s->namespace);
        return buf;
}

/* An administrator has to create it. Guests don't need the object that tells, so without an answer the next call asks.
 */
static int check_namespace(RbdStore *s, STORAGED_ERR)
{
        bool exists = false;
        int r;

        ceph_cluster_set_timeout(&s->cluster, "rados_osd_op_timeout", NAMESPACE_S);
        r = rbd_namespace_exists(s->io, s->namespace, &exists);
        ceph_cluster_set_timeout(&s->cluster, "rados_osd_op_timeout",
                                 s->cluster.is_streaming ? CEPH_OSD_STREAM_S : CEPH_OSD_OP_S);
        if (r == -ETIMEDOUT)
                return 0;
        if (r < 0)
                return ceph_fail(&s->cluster, r, err,
                                 ACTION_MSG(TO_CHECK_NAMESPACE_POOL, "check for namespace '%s' in pool '%s'"),
                                 s->namespace, s->pool);
        if (!exists)
                return error_set_param(
                        err, -ENOENT, "namespace",
                        "storage '%s': " MSG(
                                POOL_HAS_NO_NAMESPACE,
                                "pool '%s' has no namespace '%s'; create it with `rbd namespace create %s/%s`"),
                        s->cluster.storage, s->pool, s->namespace, s->pool, s->namespace);
        s->is_namespace_found = true;
        return 0;
}

/* An io context belongs to its connection, so a client that was fenced needs a new one of both. */
int store_open(RbdStore *s, STORAGED_ERR)
{
        int r;

        if (s->is_patient)
                ceph_cluster_set_timeout(&s->cluster, "rados_osd_op_timeout", CEPH_OSD_OP_S);
        s->is_patient = false;
        if (s->io && s->cluster.is_stale)
                rados_ioctx_destroy(TAKE(s->io));
        r = ceph_cluster_connect(&s->cluster, err);
        if (r >= 0 && !s->io) {
                s->is_namespace_found = false;
                r = ceph_cluster_open_pool(&s->cluster, s->pool, s->namespace, &s->io, err);
        }
        return r >= 0 && s->namespace && !s->is_namespace_found ? check_namespace(s, err) : r;
}

int store_open_patiently(RbdStore *s, STORAGED_ERR)
{
        int r = store_open(s, err);

        if (r < 0 || s->is_full || s->cluster.is_streaming)
                return r;
        s->is_patient = true;
        ceph_cluster_set_timeout(&s->cluster, "rados_osd_op_timeout", CEPH_OSD_STREAM_S);
        ceph_watch_extend(&s->cluster.watch, CEPH_NOTIFY_MS);
        return 0;
}

RbdStore *store_begin_freeing(RbdStore *s)
{
        rados_set_pool_full_try(s->io);
        return s;
}

void store_end_freeing(RbdStore *s)
{
        rados_unset_pool_full_try(s->io);
}

int store_report_read_only(RbdStore *s, const char *pool, storaged_finding_fn fn, void *userdata)
{
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        char summary[384], action[256];
        int r;

        if (ceph_cluster_open_pool(&s->cluster, pool, s->namespace, &io, NULL) < 0)
                return 0; /* the status reports it */
        rados_set_pool_full_try(io);
        r = rados_remove(io, TRIAL_OBJECT);
        ceph_watch_again(&s->cluster.watch); /* if its OSD hangs, the other checks still have their time */
        if (r != -EPERM)
                return 0;
        (void) snprintf(summary, sizeof(summary), "client.%.128s may not write to pool '%.128s', so guests can't start",
                        s->cluster.user, pool);
        (void) snprintf(action, sizeof(action), "add 'profile rbd pool=%.128s' to its osd caps with `ceph auth caps`",
                        pool);
        return fn(userdata, &(struct storaged_finding) { .size = sizeof(struct storaged_finding),
                                                         .code = "READ_ONLY",
                                                         .severity = "error",
                                                         .summary = summary,
                                                         .action = action });
}

int store_fault(RbdStore *s, const char *name, STORAGED_ERR)
{
        int r = s->cluster.host->fault(s->cluster.host->handle, name);

        return r < 0 ? error_set(err, r, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                                 s->cluster.storage, strerror(-r))
                     : 0;
}
