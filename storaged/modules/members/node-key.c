/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces this node's key. Other nodes identify this node by that key (cluster/trust.c), and they can't all learn of a
 * new key at the same moment. So the file nodes/NODE.keys lists both the old and the new key during the change.
 */
#include "modules/members/node-key.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/certs.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/links.h"
#include "core/record-kinds.h"
#include "modules/members/files.h"
#include "modules/members/runtime.h"

/* Both keys stay valid this long, for caches and for handshakes in progress. */
#define OVERLAP_USEC (USEC_PER_SEC / 2)
#define IN_USE_S 90

typedef int (*certs_fn)(const CertsPlace *p, const Fence *fence, struct storaged_error *err);

typedef struct CertsCall {
        certs_fn fn;
        CertsPlace place;
        const Fence *fence;
} CertsCall;

static int call_certs(Core *c, void *data, struct storaged_error *err)
{
        const CertsCall *call = data;

        (void) c;
        return call->fn(&call->place, call->fence, err);
}

static int change_locked(Job *j, certs_fn fn, const ClusterLock *lock, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep)
        char *dir = member_path(c, "/etc/pve/priv/storaged"), *key = member_path(c, "/var/lib/storaged/node.key");
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(fence_deinit) Fence fence = { 0 };
        CertsCall call = { fn, { dir, key, c->node, membership_is_settled(c->members) ? &names : NULL }, &fence };
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        if (dir && key)
                TRY(cluster_lock_prove(lock, &fence, err));
        else
                return error_oom(err);
        for (size_t i = 0; i < n; i++) {
                strlist_append(&names, members[i].name);
                if (members[i].is_local)
                        call.place.node = names.items[i];
        }
        return job_in_io_thread(j, call_certs, &call, err);
}

static int change(Job *j, certs_fn fn, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        ClusterLock *lock = NULL;
        int r = job_lock(j, CERTS_LOCK, false, LOCK_WAIT_EXPIRY_USEC, &lock, err);

        if (r >= 0)
                r = change_locked(j, fn, lock, err);
        (void) cluster_lock_release(lock);
        if (r < 0)
                return r;
        links_look(c->links);
        https_cert_reload(c->https_cert);
        return 0;
}

int job_authority_renew(Job *j, struct storaged_error *err)
{
        return change(j, certs_replace_authority, err);
}

static int check_in_use(Job *j, void *unused, struct storaged_error *err)
{
        AUTO(freep) char *key = NULL;
        Core *c = job_get_core(j);
        int r = TRY(job_member_read(j, "/var/lib/storaged/node.key", &key, NULL, err));

        (void) unused;
        if (links_has_other_key(c->links, key))
                r = error_set(err, -ETIME,
                              MSG(NODE_NOT_USE_NEW_KEY_YET,
                                  "node '%s' does not use its new key yet: see the log of storaged"),
                              c->node);
        explicit_bzero(key, strlen(key));
        return r;
}

static int replace_key(Job *j, struct storaged_error *err)
{
        TRY(change(j, certs_announce_key, err));
        (void) fault_point("rotate.node-key.announced");
        TRY(job_sleep(j, OVERLAP_USEC, err));
        TRY(change(j, certs_switch_key, err));
        (void) fault_point("rotate.node-key.switched");
        TRY(job_retry(j, IN_USE_S, check_in_use, NULL, err));
        TRY(job_sleep(j, OVERLAP_USEC, err));
        return change(j, certs_retire_key, err);
}

int job_node_key_renew(Job *j, struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r = job_lock(j, "node-key", true, LOCK_WAIT_EXPIRY_USEC, &lock, err);

        if (r >= 0)
                r = replace_key(j, err);
        (void) cluster_lock_release(lock);
        return r;
}

/*
 * Deletes the keys that sign login tickets. Rotating them, as is done daily (access/login/state.c), would not be
 * enough, because a rotation keeps the previous key valid.
 */
int job_ticket_key_revoke(Job *j, struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r = job_lock(j, "storaged-ticket-keys", false, LOCK_WAIT_EXPIRY_USEC, &lock, err);

        if (r >= 0)
                r = job_record_remove(j, &ticket_keys_record_kind, NULL, lock, err);
        (void) cluster_lock_release(lock);
        return r;
}
