/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One job for each ticket. Of the jobs for a guest's disks, the first to find the guest looks after it. */
#include "core/guest/arrival.h"

#include <errno.h>

#include "base/log.h"
#include "cluster/membership.h"
#include "core/guest/agent.h"
#include "core/guest/inventory.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/nodes.h"
#include "core/volume/activation.h"
#include "core/volume/migrate.h"
#include "wire/json-rows.h"

#define SEARCH_PAUSE_USEC USEC_PER_SEC
#define LOOK_PAUSE_USEC (200 * USEC_PER_MSEC)

typedef struct Arrival {
        Ticket ticket;
        StrList *watched;   /* the volumes that have a job, and the UUIDs of their guests */
        json_object *guest; /* its id and UUID; NULL until it is found */
        VolumeRecords records;
        ArrivalFacts facts;
        uint64_t source_since_usec;
} Arrival;

enum arrival_step arrival_next(const ArrivalFacts *f)
{
        switch (f->source) {
        case SOURCE_RUNNING:
                return ARRIVAL_END;
        case SOURCE_SILENT:
                return f->is_running && f->source_usec >= ARRIVAL_SILENCE_USEC ? ARRIVAL_PAUSE : ARRIVAL_WAIT;
        case SOURCE_ENDED:
        case SOURCE_DEAD:
                if (f->is_held)
                        return ARRIVAL_RESUME;
                return f->source == SOURCE_ENDED && f->source_usec >= ARRIVAL_COMMIT_USEC ? ARRIVAL_COMMIT
                                                                                          : ARRIVAL_WAIT;
        case SOURCE_PAUSED:
                break;
        }
        return ARRIVAL_WAIT;
}

static void unwatch(StrList *watched, const char *key)
{
        for (size_t i = 0; key && i < watched->n; i++)
                if (str_eq(watched->items[i], key)) {
                        free(watched->items[i]);
                        watched->items[i] = watched->items[--watched->n];
                        watched->items[watched->n] = NULL;
                        return;
                }
}

static void arrival_free(void *data)
{
        Arrival *a = data;

        unwatch(a->watched, a->ticket.volume);
        unwatch(a->watched, json_get_string(a->guest, "uuid"));
        json_object_put(a->guest);
        free(a);
}

static int read_records(Core *c, void *data, struct storaged_error *err)
{
        Arrival *a = data;

        return volume_records_load(&c->paths, a->ticket.volume, &a->records, err);
}

/* Whether both nodes may still write. Records that can't be read don't say otherwise. */
static bool is_open(Job *j, Arrival *a)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Ticket *t = &a->records.ticket;

        return job_aside(j, read_records, a, &ignored) < 0 ||
               (ticket_is_for(t, &a->records.lease) && t->created == a->ticket.created &&
                str_eq(t->target, a->ticket.target) && t->state != TICKET_COMMITTING);
}

static int find_guest(Job *j, Arrival *a, struct storaged_error *err)
{
        InventoryQuery q = { .depth = INVENTORY_VISIBLE, .part = INVENTORY_BEFORE_LOCK, .volid = a->ticket.volume };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *found = json_object_new_object();
        int r = job_inventory_here(j, &q, &guests, err);
        const Guest *g = inventory_find_user(&guests, a->ticket.volume, NULL);

        if (r < 0 || !g || g->owner != GUEST_LIBVIRT || !g->uuid || strlist_has(a->watched, g->uuid))
                return r;
        if (json_add_string(found, "id", g->id) < 0 || json_add_string(found, "uuid", g->uuid) < 0 ||
            strlist_adds(a->watched, g->uuid) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        a->guest = TAKE(found);
        return 0;
}

static enum arrival_source ask_source(Job *j, const Arrival *a)
{
        const char *const nodes[] = { a->ticket.source, NULL };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        json_object *copy;
        const char *state;

        if (job_ask(j, &(EverywhereCall) { .nodes = nodes, .method = "GET", .path = "/guests" }, &answers, &why) < 0)
                return node_check_gone(job_get_core(j), nodes[0], &why) == NODE_E_GONE ? SOURCE_DEAD : SOURCE_SILENT;
        copy = json_find_row(answers.items[0].data, "uuid", json_get_string(a->guest, "uuid"));
        if (!json_get_bool(copy, "running", false))
                return SOURCE_ENDED;
        state = json_get_string(copy, "state");
        /* Without libvirtd, the source sees the process but not its state. */
        return !state ? SOURCE_SILENT : str_eq(state, "running") ? SOURCE_RUNNING : SOURCE_PAUSED;
}

static int commit(Job *j, const Arrival *a, struct storaged_error *err)
{
        MigrateCall what = { .op = MIGRATE_COMMIT, .volume = a->ticket.volume, .target = a->ticket.target };
        JobCall *call = job_call_new(j, err, "committing the migration of volume '%s'", what.volume);

        if (!call)
                return err->code;
        migrate_call(job_get_core(j), &what, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

static int take_step(Job *j, Arrival *a, enum arrival_step step, struct storaged_error *err)
{
        const char *id = json_get_string(a->guest, "id"), *source = a->ticket.source;
        int r = 0;

        switch (step) {
        case ARRIVAL_WAIT:
                break;
        case ARRIVAL_PAUSE:
                r = job_agent(j, AGENT_LIBVIRT, "suspend", a->guest, NULL, NULL, err);
                a->facts.is_held |= r >= 0;
                if (r >= 0)
                        log_warning("guest %s: paused until node '%s' says whether it has resumed its own copy", id,
                                    source);
                break;
        case ARRIVAL_RESUME:
                r = job_agent(j, AGENT_LIBVIRT, "resume", a->guest, NULL, NULL, err);
                a->facts.is_held = r < 0 && r != -EALREADY && r != -ESRCH;
                if (r >= 0)
                        log_warning("guest %s: resumed, because it no longer runs on node '%s'", id, source);
                break;
        case ARRIVAL_END:
                r = job_agent(j, AGENT_LIBVIRT, "destroy", a->guest, NULL, NULL, err);
                if (r >= 0)
                        log_error("guest %s: its migration has failed, and it runs on node '%s' again: ended the copy "
                                  "here%s",
                                  id, source,
                                  a->facts.is_running || a->facts.is_held
                                          ? ". Both copies may have written to its disks: check its file systems"
                                          : "");
                a->facts.is_held &= r < 0;
                break;
        case ARRIVAL_COMMIT:
                r = commit(j, a, err);
                break;
        }
        return r;
}

static int look(Job *j, Arrival *a, struct storaged_error *err)
{
        AUTO_JSON *here = NULL;
        enum arrival_source source;
        int r = job_agent(j, AGENT_LIBVIRT, "state", a->guest, NULL, &here, err);

        if (r < 0 || !json_get_bool(here, "arrived", false)) {
                a->source_since_usec = 0;
                return r == -ESRCH ? 0 : r;
        }
        source = ask_source(j, a);
        if (source != a->facts.source || a->source_since_usec == 0)
                a->source_since_usec = now_usec();
        a->facts.source = source;
        a->facts.source_usec = now_usec() - a->source_since_usec;
        a->facts.is_running = json_get_bool(here, "running", false);
        /* The answer may be late: the guest may have migrated back meanwhile. */
        return is_open(j, a) ? take_step(j, a, arrival_next(&a->facts), err) : 0;
}

static int watch(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Arrival *a = data;
        bool is_told = false;

        (void) ret;
        while (is_open(j, a)) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = a->guest || !lease_is_shared(&a->records.lease) ? 0 : find_guest(j, a, &why);
                bool is_searching = !a->guest && lease_is_shared(&a->records.lease);

                if (a->guest)
                        r = look(j, a, &why);
                if (r < 0 && r != -ECANCELED && !is_told)
                        log_warning("volume '%s': can't watch its migration: %s", a->ticket.volume, why.text);
                is_told = r < 0;
                r = job_sleep(j, is_searching ? SEARCH_PAUSE_USEC : LOOK_PAUSE_USEC, err);
                if (r < 0)
                        return r;
        }
        if (a->facts.is_held && lease_holds(&a->records.lease, a->ticket.target))
                return take_step(j, a, ARRIVAL_RESUME, err);
        return 0;
}

static void on_watched(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err && err->code != -ECANCELED)
                log_warning("%s", err->text);
}

void arrival_watch(Core *c, const Ticket *t, StrList *watched)
{
        Arrival *a;

        if (strlist_has(watched, t->volume) || !membership_find(c->members, t->source) ||
            !(inventory_has_file(c, "/run/libvirt/libvirt-sock") ||
              inventory_has_file(c, "/run/libvirt/virtqemud-sock")))
                return;
        a = calloc(1, sizeof(*a));
        if (!a || strlist_adds(watched, t->volume) < 0) {
                free(a); /* the recovery comes again in a second */
                return;
        }
        a->ticket = *t;
        a->watched = watched;
        job_begin(c,
                  &(JobSpec) { .name = "watch", .id = t->volume, .run = watch, .data = a, .free_data = arrival_free },
                  on_watched, NULL);
}
