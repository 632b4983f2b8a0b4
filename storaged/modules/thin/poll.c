/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks guests how far they have written to their thin disks. A lane is a job with one helper process, which polls
 * guests one after another. Another lane is started only when polls are overdue. So a hung guest hardly delays the
 * others, and many busy guests need few processes.
 */
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "host/guest-process.h"
#include "modules/guest-control/resume.h"
#include "modules/thin/module-state.h"
#include "modules/thin/watch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define SEARCH_SPACING_USEC (500 * USEC_PER_MSEC)
#define SHORT_SEARCH_SPACING_USEC (100 * USEC_PER_MSEC)
#define OVERDUE_USEC (100 * USEC_PER_MSEC)
#define AGAIN_USEC USEC_PER_SEC
#define AFTER_FAILURE_USEC (10 * USEC_PER_SEC)

enum guest_agent thin_guest_get_agent(const ThinGuest *g)
{
        return g->process.qmp || !g->process.uuid ? AGENT_QEMU : AGENT_LIBVIRT;
}

void thin_guest_free(ThinGuest *g)
{
        if (!g)
                return;
        guest_deinit(&g->process);
        free(g->events);
        free(g->failure);
        free(g);
}
DEFINE_CLEANUP(ThinGuest *, thin_guest_free)

void thin_poll_guest(ThinGuest *g, uint64_t usec)
{
        g->due_usec = g->due_usec > 0 ? MIN(g->due_usec, usec) : usec;
}

/* --- finding the guests that have thin disks open */

/* Finds or adds the guest of a process. Returns NULL if memory is short. */
static ThinGuest *note_guest(ThinWatch *w, json_object *row)
{
        AUTO(thin_guest_freep) ThinGuest *fresh = NULL;
        const char *events = json_get_string(row, "events");
        uint64_t pid = json_get_uint(row, "pid", 0);

        VEC_EACH (g, &w->guests)
                if ((*g)->process.pid == pid && str_eq((*g)->process.started, json_get_string(row, "started")))
                        return *g;
        fresh = xcalloc(1, sizeof(*fresh));
        fresh->events = xstrdup(events);
        if (guest_from_json(row, &fresh->process) < 0 || guest_set_id(&fresh->process) < 0)
                return NULL;
        VEC_APPEND(&w->guests, fresh);
        fresh->is_admitted = !guest_process_is_younger(fresh->process.started);
        return TAKE(fresh);
}

void thin_reset_disk(ThinDisk *d)
{
        d->fill = (ThinFill) { .size = d->fill.size, .limit = d->listed_limit };
        d->tuning = (ThinTuning) { 0 };
        d->lead = (ThinTrend) { 0 };
        d->measured_limit = d->measured_end = 0;
        d->is_measured = d->is_written = d->is_drive = d->is_policy_known = d->never_pauses = d->is_raw = false;
        d->is_traced = d->has_shrunk = false;
        d->alert[0] = '\0';
}

static void assign(ThinDisk *d, ThinGuest *g)
{
        if (d->guest == g)
                return;
        d->guest = g;
        thin_reset_disk(d);
        if (g)
                thin_poll_guest(g, now_usec());
}

/* Drops the guests without thin disks. A guest that is being asked stays until the next search. */
static void drop_guests_without_disks(ThinWatch *w)
{
        size_t n = 0;

        VEC_EACH (g, &w->guests)
                (*g)->has_disks = false;
        VEC_EACH (d, &w->disks)
                if (d->guest)
                        d->guest->has_disks = true;
        VEC_EACH (g, &w->guests) {
                if ((*g)->has_disks || (*g)->is_being_asked)
                        w->guests.items[n++] = *g;
                else
                        thin_guest_free(*g);
        }
        w->guests.n = n;
}

static int find_users(Job *j, const ThinWatch *w, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *devices = json_empty_object();

        if (w->disks.n == 0)
                return 0;
        thin_watch_opens(job_get_core(j));
        VEC_EACH (d, &w->disks) {
                char device[24];

                (void) snprintf(device, sizeof(device), "%" PRIu64, d->device);
                JSON_SET(devices, J_BOOL01(device, true));
        }
        return job_agent(j, AGENT_QEMU, "device-users", NULL, devices, ret, err);
}

static int search(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        ThinWatch *w = thin_module_state(c)->watch;
        AUTO_JSON *users = NULL;
        int r = find_users(j, w, &users, err);

        (void) data;
        w->searched_usec = now_usec();
        if (r < 0)
                return r;
        VEC_EACH (d, &w->disks) {
                ThinGuest *g = NULL;
                json_object *index;
                char device[24];

                (void) snprintf(device, sizeof(device), "%" PRIu64, d->device);
                index = json_get(json_get(users, "devices"), device);
                if (index &&
                    !(g = note_guest(w, json_get_row(json_get(users, "guests"), json_object_get_uint64(index)))))
                        return error_oom(err);
                if (g)
                        thin_assign_writer(c, d, NULL);
                assign(d, g);
                thin_assign_writer(c, d, json_get(json_get(users, "writers"), device));
        }
        drop_guests_without_disks(w);
        thin_plan(c);
        return 0;
}

static const BackgroundTask search_background_task = {
        .name = "find",
        .id = "guests with thin disks",
        .run = search,
        .retry_first_usec = AGAIN_USEC,
        .retry_max_usec = AFTER_FAILURE_USEC,
        .failure = "can't find the %s",
        .is_paced = true,
};

static void schedule_search(Core *c, uint64_t spacing_usec)
{
        const uint64_t since_usec = now_usec() - thin_module_state(c)->watch->searched_usec;

        background_task_schedule(c, &search_background_task, spacing_usec - MIN(spacing_usec, since_usec));
}

void thin_search_guests(Core *c)
{
        schedule_search(c, SEARCH_SPACING_USEC);
}

void thin_search_soon(Core *c)
{
        schedule_search(c, SHORT_SEARCH_SPACING_USEC);
}

/* --- polling one guest, and acting on its answer */

/*
 * Builds the request with which a guest is polled. It maps each thin device to the write threshold to set
 * ("threshold"), and to the device's write counters so far.
 */
static json_object *make_question(const ThinWatch *w, const ThinGuest *g)
{
        AUTO_JSON *question = json_empty_object();
        bool sends_events = g->events || thin_guest_get_agent(g) == AGENT_LIBVIRT;

        VEC_EACH (d, &w->disks) {
                uint64_t threshold;
                json_object *row;
                char device[24];

                if (d->guest != g)
                        continue;
                threshold = thin_get_threshold(&d->fill, &d->storage->pace);
                (void) snprintf(device, sizeof(device), "%" PRIu64, d->device);
                row = json_ensure(question, device, json_empty_object);
                /*
                 * Set no write threshold if the image has already passed it, because it would raise an event at each
                 * write.
                 */
                JSON_SET(row, J_UINT("threshold", sends_events && threshold > d->fill.end ? threshold : 0),
                         J_BOOL01("policy", !d->is_policy_known), J_UINT("written", d->fill.written),
                         J_UINT("writes", d->fill.n_writes));
        }
        return TAKE(question);
}

/*
 * Updates one disk with the guest's answer to a poll. The writes that were counted while the poll was under way stay in
 * the counters, because the answer may not include them.
 */
static void note_answer(ThinDisk *d, json_object *question, json_object *answer, uint64_t usec)
{
        ThinFill *f = &d->fill;
        json_object *asked, *row;
        char device[24];
        uint64_t end;

        (void) snprintf(device, sizeof(device), "%" PRIu64, d->device);
        asked = json_get(question, device);
        row = json_get(json_get(answer, "disks"), device);
        (void) snprintf(d->alert, sizeof(d->alert), "%s", json_get_string(row, "alert") ?: "");
        f->n_writes -= MIN(f->n_writes, json_get_uint(asked, "writes", 0));
        f->is_blind = !row;
        if (!row) { /* poll again later, because the disk may be in the middle of a hot plug */
                thin_poll_guest(d->guest, now_usec() + AFTER_FAILURE_USEC);
                return;
        }
        end = f->highest = json_get_uint(row, "end", 0);
        if (f->is_exact && end > f->end && f->above == 0)
                f->rate = thin_raise_rate(f->rate, end - f->end, usec);
        f->written -= MIN(f->written, json_get_uint(asked, "written", 0));
        f->is_exact |= d->is_measured && end > f->end;
        f->end = MAX(f->end, end);
        if (f->is_exact)
                thin_note_trend(&f->trend, f->end, now_usec());
        thin_sample_speed(d, now_usec());
        f->above = json_get_uint(row, "above", 0);
        d->is_written = d->is_drive = true;
        d->is_cached = json_get_bool(row, "cached", false);
        d->is_policy_known |= json_get(row, "never-pauses") != NULL;
        d->never_pauses = json_get_bool(row, "never-pauses", d->never_pauses);
        d->is_raw = json_get_bool(row, "raw", d->is_raw);
}

/*
 * Schedules a new measurement of the disks once a migrating guest has arrived, because its images have grown on the
 * source node meanwhile.
 */
static void note_arrival(ThinWatch *w, ThinGuest *g, bool is_arriving)
{
        VEC_EACH (d, &w->disks)
                if (d->guest == g && g->is_arriving && !is_arriving)
                        d->is_measured = false;
        g->is_arriving = is_arriving;
        g->is_admitted |= is_arriving;
}

/* Whether one of the guest's thin disks is too small for what the guest has tried to write. */
static bool needs_growth(const ThinWatch *w, const ThinGuest *g)
{
        VEC_EACH (d, &w->disks)
                if (d->guest == g && (d->is_behind || d->fill.end > d->fill.size))
                        return true;
        return false;
}

static void resume(Job *j, const ThinGuest *g)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        char volid[STORAGE_ID_MAX + THIN_NAME_MAX] = "";

        VEC_EACH (d, &thin_module_state(job_get_core(j))->watch->disks) {
                if (d->guest != g)
                        continue;
                strlist_append(&names, d->volname);
                (void) snprintf(volid, sizeof(volid), "%s:%s", d->storage->id, d->volname);
        }
        if (names.n > 0 && job_resume_grown(j, g->process.pid, volid, &names, &err) < 0)
                log_debug("guest %s stays paused: %s", g->process.id, err.text);
        else
                (void) fault_point("thin.resumed");
}

/*
 * Pauses a plain QEMU guest that would get write errors, instead of being paused, if a thin disk were full. storaged
 * can't refuse such a guest's start, because plain QEMU does not ask first. A user who resumes the guest accepts the
 * risk.
 */
static void refuse_if_unsafe(Job *j, ThinGuest *g)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        bool is_unsafe = false;

        VEC_EACH (d, &thin_module_state(job_get_core(j))->watch->disks)
                is_unsafe |= d->guest == g && thin_disk_is_unsafe(d);
        if (!is_unsafe || job_qmp(j, NULL, &g->process, "stop", NULL, NULL, &err) < 0)
                return;
        g->is_admitted = true;
        log_warning("guest %s is paused, because it would see the write errors of a thin disk: see `pvesm doctor`",
                    g->process.id);
}

static void ask(Job *j, QmpHold *lane, ThinGuest *g)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO_JSON *question = make_question(thin_module_state(c)->watch, g), *answer = NULL;
        bool has_grown = g->has_grown, is_paused, may_resume;
        const char *state;
        int r;

        g->is_being_asked = true;
        g->has_grown = false;
        g->asked_usec = now_usec();
        g->due_usec = 0;
        r = job_agent_held(j, lane, thin_guest_get_agent(g), "fill", &g->process, question, &answer, &err);
        if (thin_note_failure(&g->failure, r < 0 && r != -ESRCH ? &err : NULL))
                log_warning("can't watch thin disks: %s", err.text);
        VEC_EACH (d, &thin_module_state(c)->watch->disks)
                if (d->guest == g)
                        note_answer(d, question, answer, now_usec() - g->answer_usec);
        if (r >= 0)
                g->answer_usec = now_usec();
        if (has_grown)
                (void) fault_point("thin.armed");
        thin_plan(c);
        state = json_get_string(answer, "state");
        if (state)
                note_arrival(thin_module_state(c)->watch, g, str_eq(state, "inmigrate"));
        is_paused = str_eq(state, "io-error") ||
                    (guest_state_is_after_save(state) && json_get_bool(answer, "failed", false));
        may_resume = is_paused && !needs_growth(thin_module_state(c)->watch, g);
        g->is_stalled = may_resume && !has_grown;
        if (may_resume)
                resume(j, g);
        if (str_eq(state, "running") && !g->is_admitted && thin_guest_get_agent(g) == AGENT_QEMU)
                refuse_if_unsafe(j, g);
        /* A write that failed just before the growth may still pause the guest, and a guest may arrive paused. */
        const bool may_pause_soon = has_grown || may_resume || str_eq(state, "inmigrate");
        const bool may_be_starting = r < 0 && g->answer_usec == 0 && r != -ENOTSOCK;
        if (may_pause_soon || may_be_starting)
                thin_poll_guest(g, now_usec() + AGAIN_USEC);
        else if (r < 0 || is_paused)
                thin_poll_guest(g, now_usec() + AFTER_FAILURE_USEC);
        if (r == -ESRCH)
                thin_search_guests(c);
        g->is_being_asked = false;
}

/* --- scheduling the polls on lanes, each of which has one helper process */

static ThinGuest *next_guest(const ThinWatch *w, enum guest_agent agent)
{
        ThinGuest *best = NULL;

        VEC_EACH (g, &w->guests) {
                bool is_waiting = (*g)->due_usec > 0 && !(*g)->is_being_asked && thin_guest_get_agent(*g) == agent;

                if (is_waiting && (!best || (*g)->due_usec < best->due_usec))
                        best = *g;
        }
        return best && best->due_usec <= now_usec() ? best : NULL;
}

static int run_lane(Job *j, void *data, struct storaged_error *err)
{
        ThinLane *lane = data;
        ThinGuest *g;

        while (job_check_stop(j, err) == 0 && (g = next_guest(thin_module_state(job_get_core(j))->watch, lane->agent)))
                ask(j, &lane->hold, g);
        lane->is_busy = false;
        return 0;
}

static const BackgroundTask lane_background_task = { .name = "ask", .run = run_lane };

static void open_lane(Core *c, enum guest_agent agent)
{
        const ThinGuest *g = next_guest(thin_module_state(c)->watch, agent);
        ThinLane *idle = NULL;
        bool is_any_busy = false;

        for (ThinLane *lane = thin_module_state(c)->watch->lanes[agent];
             lane < thin_module_state(c)->watch->lanes[agent] + THIN_LANES; lane++) {
                is_any_busy |= lane->is_busy;
                if (!lane->is_busy && thin_module_state(c)->watch->guests.n == 0)
                        qmp_hold_deinit(&lane->hold);
                if (!lane->is_busy && !idle)
                        idle = lane;
        }
        if (!g || !idle)
                return;
        if (is_any_busy && g->due_usec + OVERDUE_USEC > now_usec())
                return;
        idle->agent = agent;
        idle->is_busy = true;
        if (background_task_add(c, &lane_background_task, "guests with thin disks", idle) < 0)
                idle->is_busy = false;
}

void thin_poll(Core *c)
{
        open_lane(c, AGENT_QEMU);
        open_lane(c, AGENT_LIBVIRT);
}
