/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watches the guests that libvirt migrates to this node. Each migration ticket, which covers one volume, gets a
 * background task that searches for the guest with that volume. The first task that finds the guest starts another
 * background task, which watches the guest.
 */
#include "modules/libvirt/arrival.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "core/nodes/node-call.h"
#include "core/volume/migrate.h"
#include "core/volume/state.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/control.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest/inventory.h"
#include "modules/guest/record-kinds.h"
#include "modules/libvirt/copy.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define SEARCH_PAUSE_USEC USEC_PER_SEC
#define POLL_USEC (200 * USEC_PER_MSEC)
#define UNSEEN_USEC USEC_PER_SEC /* the longest gap between two checks in which a copy counts as not having run */

typedef struct Arrival {
        Ticket ticket;
        Guest guest; /* the arriving guest's id and UUID only; zeroed until the guest is found */
        enum volume_place place;
        ArrivalFacts facts;
        uint64_t source_since_usec;
        uint64_t searched_usec;
        uint64_t waiting_usec;  /* when the copy here was last seen before its first run; 0 if it is past that */
        bool is_failure_logged; /* the last check has failed, and the failure is logged */
} Arrival;

enum arrival_source arrival_judge_copy(const Guest *copy)
{
        if (!copy->is_running)
                return SOURCE_ENDED;
        /* The state is missing if the source's libvirtd is down: that node then sees only the guest's process. */
        if (!copy->state)
                return SOURCE_SILENT;
        return str_eq(copy->state, "running") ? SOURCE_RUNNING : SOURCE_PAUSED;
}

enum arrival_step arrival_next(const ArrivalFacts *f)
{
        const bool may_end_source = !f->needs_source && !f->is_aborted;
        const bool replaces_source = f->has_run && may_end_source;

        switch (f->source) {
        case SOURCE_RUNNING:
                /* If storaged has paused the copy here, the source's has written since, and has the newer memory. */
                return replaces_source && !f->is_held ? ARRIVAL_END_SOURCE : ARRIVAL_END;
        case SOURCE_ABANDONED:
                if (replaces_source)
                        return ARRIVAL_END_SOURCE;
                return f->has_run || f->needs_source ? ARRIVAL_WAIT : ARRIVAL_END;
        case SOURCE_PAUSED:
                return replaces_source && f->source_usec >= ARRIVAL_CONFIRM_USEC ? ARRIVAL_END_SOURCE : ARRIVAL_WAIT;
        case SOURCE_SILENT:
                return f->is_running && f->source_usec >= ARRIVAL_SILENCE_USEC ? ARRIVAL_PAUSE : ARRIVAL_WAIT;
        case SOURCE_ENDED:
                if (f->is_held)
                        return ARRIVAL_RESUME;
                return f->source_usec >= ARRIVAL_COMMIT_USEC ? ARRIVAL_COMMIT : ARRIVAL_WAIT;
        }
        return ARRIVAL_WAIT;
}

static void arrival_free(void *data)
{
        Arrival *a = data;

        guest_deinit(&a->guest);
        free(a);
}

/* Whether both nodes may still write to the volume. If the records can't be read, the answer is yes. */
static bool is_open(Job *j, Arrival *a)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *v = NULL;

        if (job_read_lease(j, a->ticket.volume, &v, &ignored) < 0)
                return true;
        a->place = volume_get_place(v, a->ticket.target);
        a->facts.is_aborted = v->ticket.state == TICKET_ABORTING;
        return volume_is_migrating(v) && v->ticket.created == a->ticket.created &&
               str_eq(v->ticket.target, a->ticket.target) && v->ticket.state != TICKET_COMMITTING;
}

/* --- watching an arriving guest and its copy on the source node */

/* Adds what libvirt's files on the source show to `source`, the state of a copy that is paused or running. */
static enum arrival_source ask_for_job(Job *j, Arrival *a, enum arrival_source source)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the question is repeated in the next check */
        const int copy = job_copy_ask_state(j, a->ticket.source, a->guest.uuid, &ignored);
        const bool is_left_alone = copy == DOMAIN_COPY_LEFT_PAUSED || copy == DOMAIN_COPY_ACTIVE;

        return source == SOURCE_PAUSED && is_left_alone ? SOURCE_ABANDONED : source;
}

static enum arrival_source ask_source(Job *j, Arrival *a)
{
        const NodeCall call = { .node = a->ticket.source, .method = "GET", .path = { "guests" } };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(guest_deinit) Guest copy = { 0 };
        AUTO_JSON *guests = NULL;

        if (job_node_call(j, &call, &guests, &why) < 0)
                return SOURCE_SILENT; /* if it is lost, the module `migration` settles the ticket, which ends the watch
                                       */
        if (guest_from_json(json_find_row(guests, "uuid", a->guest.uuid), &copy) < 0)
                return SOURCE_SILENT;
        const enum arrival_source source = arrival_judge_copy(&copy);
        return source == SOURCE_PAUSED || source == SOURCE_RUNNING ? ask_for_job(j, a, source) : source;
}

static enum domain_copy read_status(const Core *c, const Arrival *a)
{
        AUTO(freep) char *status = domain_read_file(c, "run", a->guest.id);

        return domain_xml_read_copy(status);
}

/*
 * Returns whether the copy on this node still waits for libvirt to finish the migration. If virsh ends just after the
 * memory is copied, libvirt ends that copy and leaves the source's paused, which is then resumed.
 */
static bool follow_waiting_copy(Core *c, Arrival *a)
{
        const enum domain_copy copy = read_status(c, a);
        const bool is_waiting = copy == DOMAIN_COPY_WAITING || copy == DOMAIN_COPY_LEFT_PAUSED;
        const bool has_just_waited = a->waiting_usec > 0 && now_usec() < a->waiting_usec + UNSEEN_USEC;

        if (has_just_waited && (copy == DOMAIN_COPY_ENDING || copy == DOMAIN_COPY_NONE))
                copy_resume_on_source(c, &a->ticket, a->guest.uuid);
        a->waiting_usec = is_waiting ? now_usec() : 0;
        if (is_waiting) {
                a->facts.has_run = false;
                a->source_since_usec = 0;
        }
        return is_waiting;
}

/* Updates the facts about the copy on this node. Returns 1 if the guest's memory has arrived, else 0, or an error. */
static int read_own_copy(Job *j, Arrival *a, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_BOOL01("with-disk-use", !a->facts.has_run)), *here = NULL;
        int r = job_agent(j, AGENT_LIBVIRT, "state", &a->guest, args, &here, err);

        if (r < 0 && r != -ESRCH)
                return r;
        if (!json_get_bool(here, "arrived", false))
                return 0;
        a->facts.is_running = str_eq(json_get_string(here, "status"), "running");
        /* A paused copy may have run between two checks, or while storaged was down. Its disks then show that. */
        if (!str_eq(json_get_string(here, "status"), "paused") || json_get_bool(here, "used-disks", false))
                a->facts.has_run = true;
        a->facts.needs_source = read_status(job_get_core(j), a) == DOMAIN_COPY_MIGRATING;
        return 1;
}

static int end_own_copy(Job *j, Arrival *a, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        if (a->facts.has_run)
                incidents_note_double_run(c, a->guest.id, a->ticket.source);
        TRY(job_agent(j, AGENT_LIBVIRT, "destroy", &a->guest, NULL, NULL, err));
        a->facts.is_held = false;
        log_error("guest %s: its migration has failed, and it stays on node '%s': ended the copy here", a->guest.id,
                  a->ticket.source);
        if (!a->facts.has_run)
                copy_resume_on_source(c, &a->ticket, a->guest.uuid);
        return 0;
}

/* libvirt's hook on the source then commits the migration tickets of all the guest's disks. */
static int end_source_copy(Job *j, Arrival *a, struct storaged_error *err)
{
        if (a->facts.source == SOURCE_RUNNING)
                incidents_note_double_run(job_get_core(j), a->guest.id, a->ticket.source);
        TRY(job_copy_end_on_source(j, &a->ticket, a->guest.uuid, err));
        log_warning("guest %s: its migration was not finished, but it has run here: ended the copy on node '%s'",
                    a->guest.id, a->ticket.source);
        return 0;
}

static int note_pause(Job *j, void *arrival, struct storaged_error *err)
{
        (void) j, (void) err;
        ((Arrival *) arrival)->facts.is_held = true;
        return 0;
}

static int take_step(Job *j, Arrival *a, enum arrival_step step, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { &a->guest, PAUSE_MIGRATION };
        const char *id = a->guest.id, *source = a->ticket.source;
        int r = 0;

        switch (step) {
        case ARRIVAL_WAIT:
                break;
        case ARRIVAL_PAUSE:
                r = job_guest_pause(j, &control, note_pause, a, err);
                if (r >= 0)
                        log_warning("guest %s: paused until node '%s' says whether it has resumed its own copy", id,
                                    source);
                break;
        case ARRIVAL_RESUME:
                r = job_guest_resume(j, &control, err);
                a->facts.is_held = r < 0 && r != -EALREADY && r != -ESRCH;
                if (r >= 0)
                        log_warning("guest %s: resumed, because it no longer runs on node '%s'", id, source);
                break;
        case ARRIVAL_END:
                r = end_own_copy(j, a, err);
                break;
        case ARRIVAL_END_SOURCE:
                r = end_source_copy(j, a, err);
                break;
        case ARRIVAL_COMMIT:
                r = job_migrate_volume(
                        j, &(MigrateCall) { MIGRATE_COMMIT, a->ticket.volume, .target = a->ticket.target }, err);
                break;
        }
        return r;
}

static int check_arrival(Job *j, Arrival *a, struct storaged_error *err)
{
        enum arrival_source source;
        int r = read_own_copy(j, a, err);

        if (r <= 0) {
                a->source_since_usec = 0;
                return r;
        }
        source = ask_source(j, a);
        if (source != a->facts.source || a->source_since_usec == 0)
                a->source_since_usec = now_usec();
        a->facts.source = source;
        a->facts.source_usec = now_usec() - a->source_since_usec;
        /* While the source was asked, libvirt may have finished here, or somebody may have resumed the copy here. */
        if ((!a->facts.has_run || a->facts.needs_source) && TRY(read_own_copy(j, a, err)) == 0)
                return 0;
        /*
         * Check again that the migration is unfinished. The source's answer may have been slow, and the guest may have
         * migrated back meanwhile.
         */
        return is_open(j, a) ? take_step(j, a, arrival_next(&a->facts), err) : 0;
}

static void log_result(Arrival *a, int r, const struct storaged_error *why)
{
        if (r < 0 && r != -ECANCELED && !a->is_failure_logged)
                log_warning("volume '%s': can't watch its migration: %s", a->ticket.volume, why->text);
        a->is_failure_logged = r < 0;
}

/* Whether storaged itself migrates the guest. The module `migration` then takes care of it. */
static bool is_ours(const Core *c, const Arrival *a)
{
        AUTO(record_list_deinit) RecordList journals = { 0 };

        (void) record_list(&c->paths, &migration_record_kind, &journals, NULL);
        VEC_EACH (one, &journals)
                if (str_eq(json_get_string(one->data, "uuid"), a->guest.uuid) &&
                    !str_eq(json_get_string(one->data, "state"), "taken"))
                        return true;
        return false;
}

static int watch_guest(Job *j, void *data, struct storaged_error *err)
{
        Arrival *a = data;
        const bool needs_check = !is_ours(job_get_core(j), a) && !follow_waiting_copy(job_get_core(j), a);

        if (is_open(j, a)) {
                if (needs_check)
                        log_result(a, check_arrival(j, a, err), err);
                return BACKGROUND_E_AGAIN;
        }
        const bool has_disk = a->place == HELD_HERE || a->place == HELD_ARRIVING;
        if (!a->facts.is_held || !has_disk)
                return 0;
        if (take_step(j, a, ARRIVAL_RESUME, err) < 0 && err->code != -ECANCELED)
                log_warning("%s", err->text);
        return 0;
}

/* Watches an arriving guest. There is one instance for each guest, named by its UUID. */
static const BackgroundTask guest_background_task = {
        .name = "watch",
        .run = watch_guest,
        .free_data = arrival_free,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = POLL_USEC,
};

/* --- finding the guest that a migration ticket belongs to */

static int add_background_task(Core *c, const BackgroundTask *background_task, const Ticket *t, const Guest *g)
{
        Arrival *a = xcalloc(1, sizeof(*a));

        a->ticket = *t;
        a->guest.owner = GUEST_LIBVIRT;
        if (g) {
                str_assign(&a->guest.id, g->id);
                str_assign(&a->guest.uuid, g->uuid);
        }
        return background_task_add(c, background_task, g ? g->uuid : t->volume, a);
}

static int find_guest(Job *j, Arrival *a, struct storaged_error *err)
{
        InventoryQuery q = { .depth = INVENTORY_VISIBLE, .part = INVENTORY_BEFORE_LOCK, .volid = a->ticket.volume };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        Core *c = job_get_core(j);
        int r = job_inventory_here(j, &q, &guests, err);
        const Guest *g = inventory_find_user(&guests, a->ticket.volume, NULL);

        a->searched_usec = now_usec();
        const bool is_domain = g && g->owner == GUEST_LIBVIRT && g->uuid;
        if (r < 0 || !is_domain)
                return r;
        str_assign(&a->guest.uuid, g->uuid);
        if (!background_task_has(c, &guest_background_task, g->uuid))
                r = add_background_task(c, &guest_background_task, &a->ticket, g);
        return r == -ENOMEM ? error_oom(err) : r;
}

/*
 * Searches for the guest that a migration ticket belongs to, whenever no task watches that guest. A watch ends together
 * with the ticket that started it, so the ticket of another of the guest's disks may have to start a new watch.
 */
static int search(Job *j, void *data, struct storaged_error *err)
{
        Arrival *a = data;

        if (!is_open(j, a))
                return 0;
        const bool is_watched =
                a->guest.uuid && background_task_has(job_get_core(j), &guest_background_task, a->guest.uuid);
        if (a->place == HELD_ARRIVING && now_usec() >= a->searched_usec + SEARCH_PAUSE_USEC && !is_watched)
                log_result(a, find_guest(j, a, err), err);
        return BACKGROUND_E_AGAIN;
}

/*
 * Searches for the guest that a migration ticket belongs to. Each ticket has one instance of this task, named after its
 * volume.
 */
static const BackgroundTask ticket_background_task = {
        .name = "watch",
        .run = search,
        .free_data = arrival_free,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = POLL_USEC,
};

void arrival_watch_guest(Core *c, const Ticket *t, const char *name, const char *uuid)
{
        const Guest g = { .id = (char *) name, .uuid = (char *) uuid };

        /* A failure is ignored, because the ticket's own task finds the guest a little later. */
        if (membership_find(c->members, t->source) && !background_task_has(c, &guest_background_task, uuid))
                (void) add_background_task(c, &guest_background_task, t, &g);
}

void arrival_watch(Core *c, const Ticket *t)
{
        if (background_task_has(c, &ticket_background_task, t->volume) || !membership_find(c->members, t->source))
                return;
        /* A failure is ignored, because the recovery of migration tickets calls this function again a second later. */
        if (inventory_has_file(c, "/run/libvirt/libvirt-sock") || inventory_has_file(c, "/run/libvirt/virtqemud-sock"))
                (void) add_background_task(c, &ticket_background_task, t, NULL);
}
