/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A status must not wait for the cluster directory, so the leases are read when the members change. */
#include "core/monitor/holders.h"

#include "base/clock.h"
#include "base/timer.h"
#include "cluster/membership.h"
#include "core/monitor/monitor.h"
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
        h->timer = sd_event_source_disable_unref(h->timer);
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
        int r = strlist_has(&s->online, node) ? 0 : held_add_once(&s->volumes, volume);

        if (r <= 0)
                return r;
        (void) snprintf(new.node, sizeof(new.node), "%s", node);
        (void) snprintf(new.storage, sizeof(new.storage), "%.*s", (int) strcspn(volume, ":"), volume);
        (void) snprintf(new.volume, sizeof(new.volume), "%s", volume);
        for (size_t i = 0; i < s->result.found.n; i++) {
                DeadHolder *h = &s->result.found.items[i];

                if (str_eq(h->node, new.node) && str_eq(h->storage, new.storage)) {
                        h->n_volumes++;
                        return 0;
                }
        }
        return VEC_PUSH(&s->result.found, new);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata);

/* The storages of the old result and of the new one have changed. */
static void replace(Monitor *m, DeadHolders *new)
{
        DeadHolders *h = &m->holders;
        AUTO(dead_holders_deinit) DeadHolders old = { .found = h->found };

        h->found = new->found;
        *new = (DeadHolders) { 0 };
        if (old.found.n == h->found.n &&
            (old.found.n == 0 || memcmp(old.found.items, h->found.items, old.found.n * sizeof(DeadHolder)) == 0))
                return;
        for (size_t i = 0; i < old.found.n; i++)
                storage_watch_announce(m, old.found.items[i].storage);
        for (size_t i = 0; i < h->found.n; i++)
                storage_watch_announce(m, h->found.items[i].storage);
}

void job_dead_holders_read(Job *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(search_deinit) Search s = { 0 };
        Core *c = job_get_core(j);
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r = strlist_adds(&s.online, c->node);

        for (size_t i = 0; i < n && r >= 0; i++) {
                r = strlist_adds(&s.members, members[i].name);
                if (r >= 0 && members[i].is_online)
                        r = strlist_adds(&s.online, members[i].name);
        }
        /* A node without quorum is the one that is away. */
        if (r >= 0 && membership_is_cluster(c->members) && membership_is_quorate(c->members))
                r = job_each_held_volume(j, count, &s, &err);
        if (c->is_stopping)
                return;
        if (r >= 0)
                replace(c->monitor, &s.result);
        if (r < 0 || c->monitor->holders.found.n > 0)
                timer_arm(c->event, &c->monitor->holders.timer, AGAIN_USEC, on_timer, c->monitor);
}

static int read_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret, (void) err;
        job_dead_holders_read(j);
        return 0;
}

static void on_read(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Monitor *m = userdata;

        (void) reply, (void) err;
        m->holders.is_running = false;
        if (m->holders.is_requested)
                dead_holders_request(m);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        m->holders.is_requested = m->holders.is_running;
        if (m->holders.is_running)
                return 0;
        m->holders.is_running = true;
        job_begin(m->core, &(JobSpec) { .name = "read", .id = "leases", .run = read_run }, on_read, m);
        return 0;
}

void dead_holders_request(Monitor *m)
{
        if (!m->core->is_stopping && (membership_is_cluster(m->core->members) || m->holders.found.n > 0))
                timer_arm(m->core->event, &m->holders.timer, SETTLE_USEC, on_timer, m);
}
