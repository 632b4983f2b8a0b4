/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes the locks for an operation on a volume. The order is: the volume, its storage, and then its volume group or
 * LUN. So nobody holds a storage's lock while waiting for a busy volume. If the storage has aliases (other ids for the
 * same data), they are locked in the order of storage.cfg.
 */
#include "core/volume/lock.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/nodes/releases.h"
#include "core/storage/group.h"
#include "core/storage/storage-aliases.h"
#include "core/storage/vg-nodes.h"
#include "wire/volname.h"

typedef struct LockPlan {
        StrList names;
        bool is_local; /* the locks in `names` exclude only this node's jobs */
        char *device;  /* the cluster lock of the volume group or LUN; or NULL */
} LockPlan;

static void plan_deinit(LockPlan *p)
{
        strlist_deinit(&p->names);
        free(p->device);
}

bool volume_locks_are_agreed(const Core *c)
{
        return membership_is_cluster(c->members) && membership_is_settled(c->members) && releases_are_announced(c);
}

/* Whether some program on the node may change the group: storaged, or Proxmox VE if a storage lists the node. */
static bool may_change_group(const Core *c, const char *node, const char *vg)
{
        if (!release_is_absent(c, node))
                return true;
        return schema_is_beside_pve(c->schema) && vg_is_used_on(c->config, vg, node);
}

bool volume_locks_are_agreed_on(const Core *c, const char *storage)
{
        const char *vg = storage_get_volume_group(config_find(c->config, storage));

        if (!vg)
                return volume_locks_are_agreed(c);
        MEMBER_EACH (m, c->members)
                if (!m->is_local && !release_is_announced(c, m->name) && may_change_group(c, m->name, vg))
                        return false;
        return membership_is_cluster(c->members) && membership_is_settled(c->members);
}

/*
 * Allows breaking a storage's lock if its type locks each volume separately. The storage's lock then only serializes
 * the choice of new names, and a new name never replaces an existing one. Anything that a lost node may still do to a
 * volume is protected by that volume's lock, which is not broken.
 */
bool volume_lock_is_breakable(void *core, const char *name)
{
        const Core *c = core;
        const char *id = str_skip(name, STORAGE_LOCK_PREFIX);

        return id && storage_has_trait(config_find(c->config, id), STORAGED_TRAIT_VOLUME_LOCKS) &&
               volume_locks_are_agreed(c);
}

static void add_names(LockPlan *p, const StrList *storages, const char *volname)
{
        for (size_t i = 0; i < storages->n; i++) {
                AUTO(freep) char *name = NULL;

                if (volname)
                        name = xasprintf(VOLUME_LOCK_PREFIX "%s:%s", storages->items[i], volname);
                else
                        name = xasprintf(STORAGE_LOCK_PREFIX "%s", storages->items[i]);
                if (volname)
                        cluster_lock_fit_name(name);
                strlist_append(&p->names, name);
        }
}

/* Tells whether the volume's own lock covers the scope, so that the storage need not be locked. */
static bool spares_storage(const StorageConfig *s, enum lock_scope scope)
{
        if (storage_has_trait(s, STORAGED_TRAIT_VOLUME_LOCKS))
                return scope < LOCK_STORAGE;
        return scope <= LOCK_ACTIVATION && storage_has_trait(s, STORAGED_TRAIT_ACTIVATION_LOCKS);
}

static int plan(Core *c, const char *storage, const char *volname, enum lock_scope scope, LockPlan *ret)
{
        AUTO(strlist_deinit) StrList storage_aliases = STRLIST_INIT, storages = STRLIST_INIT;
        const StorageConfig *own = config_find(c->config, storage);
        bool has_own_lock, is_enough = scope < LOCK_STORAGE;

        if (*volname)
                TRY(storage_aliases_list(c, storage, &storage_aliases));
        else
                strlist_append(&storage_aliases, storage);
        ret->is_local = own && !own->is_shared;
        /*
         * A shared volume gets its own lock only with Corosync. Without it, we can't know which nodes share the cluster
         * directory.
         */
        has_own_lock = *volname && (ret->is_local || membership_is_cluster(c->members));
        for (size_t i = 0; i < storage_aliases.n; i++) {
                const StorageConfig *s = config_find(c->config, storage_aliases.items[i]);

                if (!s || s->is_shared == ret->is_local)
                        continue;
                has_own_lock &= storage_has_trait(s, STORAGED_TRAIT_VOLUME_LOCKS) ||
                                storage_has_trait(s, STORAGED_TRAIT_ACTIVATION_LOCKS);
                is_enough = is_enough && spares_storage(s, scope);
                strlist_append(&storages, s->id);
        }
        if (storages.n == 0)
                strlist_append(&storages, storage);
        if (has_own_lock)
                add_names(ret, &storages, volname_canonical(volname));
        is_enough = is_enough && has_own_lock;
        if (is_enough && (ret->is_local || volume_locks_are_agreed_on(c, storage)))
                return 0;
        add_names(ret, &storages, NULL);
        return group_name_lock(c, storage, scope == LOCK_RELEASE ? "" : volname, &ret->device);
}

/*
 * Refuses changes to a shared storage while a node runs a release that is too old. Starting and stopping guests and
 * growing their disks stay allowed, because every release respects leases.
 */
static int check_releases(const Core *c, const char *storage, enum lock_scope scope, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);
        const bool changes_data = scope == LOCK_VOLUME || scope == LOCK_STORAGE;

        if (!s || !s->is_shared || !changes_data)
                return 0;
        return releases_check(c, err);
}

int job_lock_volume(Job *j, const char *volid, enum lock_scope scope, uint64_t wait_usec, ClusterLock **ret,
                    struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *first = NULL;
        AUTO(plan_deinit) LockPlan p = { 0 };
        const char *colon = strchrnul(volid, ':');
        AUTO(freep) char *storage = xstrndup(volid, (size_t) (colon - volid));

        if (plan(job_get_core(j), storage, *colon ? colon + 1 : "", scope, &p) < 0)
                return error_oom(err);
        if (check_releases(job_get_core(j), storage, scope, err) < 0)
                return -EOPNOTSUPP;
        for (size_t i = 0; i < p.names.n + (p.device != NULL); i++) {
                ClusterLock *next = NULL;

                if (i < p.names.n)
                        TRY(job_lock(j, p.names.items[i], p.is_local, wait_usec, &next, err));
                else
                        TRY(job_lock(j, p.device, false, wait_usec, &next, err));
                if (first)
                        cluster_lock_couple(first, next);
                else
                        first = next;
        }
        assert(first); /* the locks to take always include the volume's or the storage's */
        *ret = TAKE(first);
        return 0;
}

int job_lock_volume_alone(Job *j, const char *volid, uint64_t wait_usec, ClusterLock **ret, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *first = NULL;
        AUTO(plan_deinit) LockPlan p = { 0 };
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        if (plan(job_get_core(j), storage, volname, LOCK_FOR_GUEST, &p) < 0)
                return error_oom(err);
        for (size_t i = 0; i < p.names.n && str_skip(p.names.items[i], VOLUME_LOCK_PREFIX); i++) {
                ClusterLock *next = NULL;

                TRY(job_lock(j, p.names.items[i], p.is_local, wait_usec, &next, err));
                if (first)
                        cluster_lock_couple(first, next);
                else
                        first = next;
        }
        *ret = TAKE(first);
        return 0;
}
