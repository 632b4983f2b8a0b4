/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A status must not wait for the cluster directory, so the leases are read when the members change. */
#include "core/monitor/holders.h"

#include "cluster/membership.h"
#include "core/job/duty.h"
#include "core/monitor/state.h"
#include "core/monitor/storage-watch.h"
#include "core/volume/held.h"

#define SETTLE_USEC (200 * USEC_PER_MSEC)
#define AGAIN_USEC (10 * USEC_PER_SEC) /* another node may take the volumes over */

typedef struct Search {
        StrList online, members, volumes;
        DeadHolders result;
} Search;

void dead_holders_deinit(DeadHolders *h)
{
        VEC_DEINIT(&h->found);
        strlist_deinit(&h->leases);
}

static void search_deinit(Search *s)
{
        strlist_deinit(&s->online);
        strlist_deinit(&s->members);
        strlist_deinit(&s->volumes);
        dead_holders_deinit(&s->result);
}

static int count(void *search, const char *node, const char *volume)
{
        Search *s = search;
        DeadHolder new = { .n_volumes = 1, .is_member = strlist_has(&s->members, node) };
        int r;

        if (strlist_has(&s->online, node))
                return 0;
        r = held_add_once(&s->volumes, volume);
        if (r <= 0)
                return r ?: 1;
        (void) snprintf(new.node, sizeof(new.node), "%s", node);
        (void) snprintf(new.storage, sizeof(new.storage), "%.*s", (int) strcspn(volume, ":"), volume);
        (void) snprintf(new.volume, sizeof(new.volume), "%s", volume);
        for (size_t i = 0; i < s->result.found.n; i++) {
                DeadHolder *h = &s->result.found.items[i];

                if (str_eq(h->node, new.node) && str_eq(h->storage, new.storage)) {
                        h->n_volumes++;
                        return 1;
                }
        }
        return VEC_PUSH(&s->result.found, new) < 0 ? -ENOMEM : 1;
}

static void search(Job *j, bool is_full);

static int read_leases(Job *j, void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        search(j, false);
        return 0;
}

static const Duty holders_duty = { "read", "leases", .run = read_leases, .is_paced = true };

/* The storages of the old result and of the new one have changed. */
static void replace(Monitor *m, DeadHolders *new)
{
        DeadHolders *h = m->holders;
        AUTO(dead_holders_deinit) DeadHolders old = { .found = h->found, .leases = h->leases };

        h->found = new->found;
        h->leases = new->leases;
        *new = (DeadHolders) { 0 };
        if (old.found.n == h->found.n &&
            (old.found.n == 0 || memcmp(old.found.items, h->found.items, old.found.n * sizeof(DeadHolder)) == 0))
                return;
        for (size_t i = 0; i < old.found.n; i++)
                storage_watch_announce(m, old.found.items[i].storage);
        for (size_t i = 0; i < h->found.n; i++)
                storage_watch_announce(m, h->found.items[i].storage);
}

static void search(Job *j, bool is_full)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(search_deinit) Search s = { 0 };
        Core *c = job_get_core(j);
        const DeadHolders *h = c->monitor->holders;
        unsigned changes = h->changes;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r = strlist_adds(&s.online, c->node);

        for (size_t i = 0; i < n && r >= 0; i++) {
                r = strlist_adds(&s.members, members[i].name);
                if (r >= 0 && members[i].is_online)
                        r = strlist_adds(&s.online, members[i].name);
        }
        for (size_t i = 0; r >= 0 && !is_full && i < h->leases.n; i++)
                r = strlist_adds(&s.result.leases, h->leases.items[i]);
        /* A node without quorum is the one that is away. */
        if (r >= 0 && membership_is_cluster(c->members) && membership_is_quorate(c->members))
                r = job_each_held_volume(j, &s.result.leases, count, &s, &err);
        if (c->is_stopping)
                return;
        if (h->changes != changes)
                strlist_deinit(&s.result.leases);
        if (r >= 0)
                replace(c->monitor, &s.result);
        if (r < 0 || c->monitor->holders->found.n > 0)
                duty_want(c, &holders_duty, AGAIN_USEC);
}

void job_dead_holders_read(Job *j)
{
        search(j, true);
}

void dead_holders_recheck(Monitor *m)
{
        if (m->holders->found.n > 0)
                duty_want(m->core, &holders_duty, SETTLE_USEC);
}

void dead_holders_request(Monitor *m)
{
        m->holders->changes++;
        strlist_deinit(&m->holders->leases);
        if (membership_is_cluster(m->core->members) || m->holders->found.n > 0)
                duty_want(m->core, &holders_duty, SETTLE_USEC);
}
