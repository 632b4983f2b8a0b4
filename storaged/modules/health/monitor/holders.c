/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the leases that offline nodes hold. A status request must not wait for the cluster directory, so the leases are
 * read in advance, when the membership changes. An offline node gets no new leases, so after that a lease is read again
 * only if it may have been taken over.
 */
#include "modules/health/monitor/holders.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "cluster/watch.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "core/volume/held.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define DEBOUNCE_USEC (200 * USEC_PER_MSEC)
#define AGAIN_USEC (10 * USEC_PER_SEC)

typedef struct Search {
        StrList online, members;
        json_object *seen; /* for held_note_once() */
        DeadHolders result;
} Search;

static void dead_lease_deinit(DeadLease *l)
{
        free(l->volume);
        free(l->file);
}

void dead_holders_deinit(DeadHolders *h)
{
        VEC_EACH (l, &h->leases)
                dead_lease_deinit(l);
        VEC_DEINIT(&h->leases);
        VEC_DEINIT(&h->found);
        strlist_deinit(&h->changed);
}

static void search_deinit(Search *s)
{
        strlist_deinit(&s->online);
        strlist_deinit(&s->members);
        json_object_put(s->seen);
        dead_holders_deinit(&s->result);
}

static bool is_of(const DeadLease *l, const DeadHolder *h)
{
        return str_eq(l->node, h->node) && volid_is_on(l->volume, h->storage);
}

static void count(DeadHolders *h, const DeadLease *l)
{
        DeadHolder new = { .n_volumes = 1, .is_member = l->is_member };

        VEC_EACH (holder, &h->found)
                if (is_of(l, holder)) {
                        holder->n_volumes++;
                        return;
                }
        (void) snprintf(new.node, sizeof(new.node), "%s", l->node);
        (void) snprintf(new.storage, sizeof(new.storage), "%.*s", (int) strcspn(l->volume, ":"), l->volume);
        (void) snprintf(new.volume, sizeof(new.volume), "%s", l->volume);
        VEC_APPEND(&h->found, new);
}

/*
 * Recounts the leases that offline nodes hold on each storage. If the counts have changed, publishes the status of the
 * storages in both the old and the new result.
 */
static void recount(Monitor *m)
{
        DeadHolders *h = m->holders;
        AUTO(dead_holders_deinit) DeadHolders old = { .found = h->found };

        memset(&h->found, 0, sizeof(h->found));
        VEC_EACH (l, &h->leases)
                count(h, l); /* if memory is short, the lease is left out */
        if (old.found.n == h->found.n &&
            (old.found.n == 0 || memcmp(old.found.items, h->found.items, old.found.n * sizeof(DeadHolder)) == 0))
                return;
        VEC_EACH (holder, &old.found)
                storage_watch_announce(m, holder->storage);
        VEC_EACH (holder, &h->found)
                storage_watch_announce(m, holder->storage);
}

/*
 * Marks the leases that match `name` for reading again. `name` is a volume, or the name of a lease's file. A very long
 * file name is shortened to end with ~ and a hash, so such a name may match any lease.
 */
static bool flag_for_recheck(DeadHolders *h, const char *name)
{
        bool has_any = false;

        VEC_EACH (l, &h->leases)
                if (str_ends_with(name, l->file) || strchr(name, '~') || str_ends_with(l->volume, name))
                        l->needs_recheck = has_any = true;
        return has_any;
}

/* --- scanning all leases for holders that are offline */

static int add_if_dead(void *search, const char *node, const char *volume)
{
        Search *s = search;
        AUTO(dead_lease_deinit) DeadLease l = { .is_member = strlist_has(&s->members, node) };

        if (strlist_has(&s->online, node) || !held_note_once(s->seen, volume))
                return 0;
        (void) snprintf(l.node, sizeof(l.node), "%s", node);
        str_assign(&l.volume, volume);
        TRY(record_name(volid_get_file_name(volume), &l.file));
        VEC_APPEND(&s->result.leases, l);
        l = (DeadLease) { 0 };
        return 0;
}

static int read_all(Job *j, Monitor *m, struct storaged_error *err)
{
        AUTO(search_deinit) Search s = { .seen = json_empty_object() };
        Core *c = m->core;
        DeadHolders *h = m->holders, old;
        unsigned changes = h->changes;
        int r = 0;

        strlist_append(&s.online, c->node);
        MEMBER_EACH (member, c->members) {
                strlist_append(&s.members, member->name);
                if (member->is_online)
                        strlist_append(&s.online, member->name);
        }
        h->n_scans++;
        /* Look for offline nodes only with quorum. Without quorum, this node is the one that is cut off. */
        if (membership_is_cluster(c->members) && membership_is_quorate(c->members))
                r = job_each_held_volume(j, add_if_dead, &s, err);
        if (c->is_stopping)
                return -ECANCELED;
        VEC_EACH (name, &h->changed)
                (void) flag_for_recheck(&s.result, *name);
        if (--h->n_scans == 0)
                strlist_deinit(&h->changed);
        if (r < 0)
                return r;
        old = *h;
        h->leases = s.result.leases;
        s.result.leases = old.leases;
        h->changes_read = changes;
        recount(m);
        return 0;
}

/* --- reading single leases again that may have been taken over */

/*
 * Marks the first lease of each offline node on each storage for reading again, to find out whether the node still
 * holds any. This is needed because pmxcfs, Proxmox VE's cluster file system, does not report changes of leases.
 */
static void flag_first_leases(DeadHolders *h, const DeadLease *like)
{
        VEC_EACH (holder, &h->found)
                VEC_EACH (l, &h->leases)
                        if (is_of(l, holder) && (!like || is_of(like, holder))) {
                                l->needs_recheck = true;
                                break;
                        }
}

static void forget(DeadHolders *h, const DeadLease *gone)
{
        for (size_t i = 0; i < h->leases.n; i++)
                if (str_eq(h->leases.items[i].volume, gone->volume)) {
                        dead_lease_deinit(&h->leases.items[i]);
                        VEC_REMOVE(&h->leases, i);
                        return;
                }
}

/*
 * Reads one marked lease again. Works on a copy, since the list may be replaced meanwhile. Returns 1 if there may be
 * more to read.
 */
static int recheck_next(Job *j, Monitor *m, struct storaged_error *err)
{
        AUTO(dead_lease_deinit) DeadLease copy = { 0 };
        DeadHolders *h = m->holders;
        int r;

        VEC_EACH (l, &h->leases) {
                if (l->needs_recheck && !copy.volume) {
                        str_assign(&copy.volume, l->volume);
                        memcpy(copy.node, l->node, sizeof(copy.node));
                        l->needs_recheck = false;
                }
        }
        if (!copy.volume)
                return 0;
        r = TRY(job_held_is_by(j, copy.volume, copy.node, err));
        if (job_get_core(j)->is_stopping)
                return -ECANCELED;
        if (r == 0)
                forget(h, &copy);
        if (r == 0 && !watch_is_told(m->core->watch))
                flag_first_leases(h, &copy);
        return 1;
}

static int read_leases(Job *j, void *data, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        Monitor *m = health_module_state(c)->monitor;
        DeadHolders *h = m->holders;
        int r = TRY(h->changes_read != h->changes ? read_all(j, m, err) : 0);

        (void) data;
        if (!watch_is_told(c->watch))
                flag_first_leases(h, NULL);
        do
                r = recheck_next(j, m, err);
        while (r > 0);
        if (c->is_stopping)
                return r;
        h->changes += r < 0;
        recount(m);
        if (r < 0)
                return r;
        return h->found.n > 0 && !watch_is_told(c->watch) ? BACKGROUND_E_AGAIN : 0;
}

static const BackgroundTask holders_background_task = {
        .name = "read",
        .id = "leases",
        .run = read_leases,
        .retry_first_usec = AGAIN_USEC,
        .retry_max_usec = AGAIN_USEC,
};

void job_dead_holders_read(Job *j)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);

        if (read_all(j, health_module_state(c)->monitor, &ignored) >= 0 &&
            health_module_state(c)->monitor->holders->found.n > 0)
                background_task_schedule(c, &holders_background_task, DEBOUNCE_USEC);
}

void dead_holders_recheck(Monitor *m, const char *name)
{
        DeadHolders *h = m->holders;

        if (h->n_scans > 0)
                strlist_append(&h->changed, name);
        if (flag_for_recheck(h, name))
                background_task_schedule(m->core, &holders_background_task, DEBOUNCE_USEC);
}

void dead_holders_request(Monitor *m)
{
        m->holders->changes++;
        if (membership_is_cluster(m->core->members) || m->holders->found.n > 0)
                background_task_schedule(m->core, &holders_background_task, DEBOUNCE_USEC);
}

bool dead_holders_are_unknown(const Monitor *m)
{
        return m->holders->changes_read != m->holders->changes;
}
