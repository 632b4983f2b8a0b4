/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Breaks another node's cluster locks. The cluster file system checks who holds a lock, and removes the lock only if it
 * has not changed since that check.
 */
#include "modules/fencing/locks.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "core/volume/lock.h"

/*
 * A hung node's lock is broken only if it has been idle this long. A restarted storaged on that node may take a lock
 * before the other nodes notice that it responds again.
 */
#define IDLE_S 5

typedef struct Breaking {
        uint32_t holder;
        const char *only; /* restricts which locks are broken; NULL for all */
        bool is_dry_run;
        StrList found;
} Breaking;

static void breaking_deinit(Breaking *b)
{
        strlist_deinit(&b->found);
}

static int visit_locks(Core *c, void *data, struct storaged_error *err)
{
        Breaking *b = data;
        int r = cluster_locks_break(c->paths.cluster, b->holder, b->only, b->is_dry_run, &b->found);

        return r < 0 ? error_set(err, r, MSG(CANNOT_BREAK_CLUSTER_LOCKS, "can't break cluster locks: %s"),
                                 fs_strerror(r))
                     : 0;
}

static int job_visit(Job *j, const char *node, Breaking *b, struct storaged_error *err)
{
        const Membership *members = job_get_core(j)->members;
        const Member *m = membership_find(members, node);

        const bool is_offline_member = m && !m->is_online && m->id != 0;

        if (!is_offline_member || !membership_is_majority(members))
                return 0;
        b->holder = m->id;
        return job_in_io_thread(j, visit_locks, b, err);
}

int job_locks_list_holders(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        int r = 0;

        MEMBER_EACH (m, job_get_core(j)->members)
                if (!m->is_online)
                        strlist_append(&offline, m->name);
        for (size_t i = 0; r >= 0 && i < offline.n; i++) {
                AUTO(breaking_deinit) Breaking b = { .is_dry_run = true };

                r = job_visit(j, offline.items[i], &b, err);
                if (b.found.n > 0)
                        strlist_append(ret, offline.items[i]);
        }
        return r;
}

static void log_broken(Job *j, const char *node, const StrList *names)
{
        for (size_t i = 0; i < names->n; i++) {
                log_warning("broke cluster lock '%s' of node '%s'", names->items[i], node);
                job_log(j, "broke cluster lock %s of node %s", names->items[i], node);
        }
}

static int job_break(Job *j, const char *node, const char *only, struct storaged_error *err)
{
        AUTO(breaking_deinit) Breaking b = { .only = only };
        int r = job_visit(j, node, &b, err);

        log_broken(j, node, &b.found);
        return r;
}

int job_locks_break(Job *j, const char *node, struct storaged_error *err)
{
        return job_break(j, node, NULL, err);
}

int job_locks_break_storage(Job *j, const char *node, const char *storage, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL, *volumes = NULL;

        name = xasprintf("storage-%s", storage);
        volumes = xasprintf(VOLUME_LOCK_PREFIX "%s:*", storage);
        TRY(job_break(j, node, name, err));
        return job_break(j, node, volumes, err);
}

static int break_idle(Core *c, void *data, struct storaged_error *err)
{
        static const char *const names[] = { "storaged-ha", "storaged-fence" };
        Breaking *b = data;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(names); i++) {
                r = cluster_lock_break_idle(c->paths.cluster, b->holder, names[i], IDLE_S);
                if (r > 0) {
                        strlist_append(&b->found, names[i]);
                        r = 0;
                }
        }
        return r < 0 ? error_set(err, r, MSG(CANNOT_BREAK_CLUSTER_LOCKS, "can't break cluster locks: %s"),
                                 fs_strerror(r))
                     : 0;
}

int job_locks_break_hung(Job *j, const char *node, struct storaged_error *err)
{
        const Membership *members = job_get_core(j)->members;
        const Member *m = membership_find(members, node);
        AUTO(breaking_deinit) Breaking b = { .holder = m ? m->id : 0 };
        int r = b.holder != 0 && membership_is_majority(members) ? job_in_io_thread(j, break_idle, &b, err) : 0;

        log_broken(j, node, &b.found);
        return r;
}
