/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists, measures and extends the thin disks of a storage. Each storage has only one job and one worker for that,
 * because LVM changes a volume group one command at a time. The disk that would be full first is extended first. Among
 * disks that are already full, the one that has waited longest goes first.
 *
 * All disks that wait are extended in one batch, which takes the storage's lock once. Each extension is a commit of
 * its own, so one that fails does not affect the others.
 */
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "modules/thin/extend.h"
#include "modules/thin/module-state.h"
#include "modules/thin/temp-extension.h"
#include "modules/thin/watch.h"
#include "wire/json-rows.h"

#define LIST_INTERVAL_USEC                                                                         \
        (120 * USEC_PER_SEC) /* the disks are listed again to notice changes by LVM's own commands \
                              */
#define LIST_DISK_USEC                                                                                \
        (USEC_PER_SEC / 2) /* the interval is at least this long for each disk, which bounds the cost \
                            */
#define LIST_RETRY_USEC (5 * USEC_PER_SEC)
#define RETRY_USEC USEC_PER_SEC
/*
 * Extensions that are not urgent take at most a fifth of the time, so that other changes get the volume group's lock.
 */
#define REST_FACTOR 4
/*
 * No further disk joins a batch after this time, so that other nodes get the storage's lock. The plugin limits the time
 * for the commits in the same way.
 */
#define JOIN_USEC (5 * USEC_PER_SEC)
/* The pause after a batch that has used up its time. A node that waits for a lock tries to take it twice a second. */
#define YIELD_USEC (600 * USEC_PER_MSEC)

/* What was asked for one disk of a batch. */
typedef struct Turn {
        ThinDisk was;
        uint64_t wanted; /* its size without a lead */
        bool is_early, is_deferred, wants_lead;
} Turn;

/* The extensions under one hold of the storage's lock. */
typedef struct Batch {
        ThinStorage *storage;
        uint64_t number;
        ThinBatch locks;
        VEC(Turn) deferred;
        unsigned n_grown;
        bool is_time_up;
} Batch;

/* --- listing the storage's active thin disks */

static int insert_disk(ThinWatch *w, uint64_t device)
{
        size_t at = w->disks.n;

        VEC_APPEND(&w->disks, (ThinDisk) { 0 });
        for (; at > 0 && w->disks.items[at - 1].device > device; at--)
                w->disks.items[at] = w->disks.items[at - 1];
        w->disks.items[at] = (ThinDisk) { .device = device };
        return 0;
}

static int note_disk(ThinWatch *w, ThinStorage *s, json_object *row)
{
        uint64_t device = json_get_uint(row, "device", 0), size = json_get_uint(row, "size", 0);
        uint64_t limit = json_get_uint(row, "limit", 0);
        ThinDisk *d;

        if (!thin_find_disk(w, device) && insert_disk(w, device) < 0)
                return -ENOMEM;
        d = thin_find_disk(w, device);
        if (!d->storage || !str_eq(d->uuid, json_get_string(row, "uuid")) || size < d->fill.size) {
                /*
                 * Remember that the disk was checked for surplus space under this process. Otherwise a failing attempt
                 * to shrink it would be repeated for ever.
                 */
                uint64_t judged_pid = d->judged_pid;

                free(d->failure);
                *d = (ThinDisk) { .device = device, .storage = s, .judged_pid = judged_pid };
                (void) snprintf(d->uuid, sizeof(d->uuid), "%s", json_get_string(row, "uuid") ?: "");
        }
        if (d->guest && (size != d->fill.size || limit != d->listed_limit)) {
                d->fill.is_exact = false;
                thin_poll_guest(d->guest, now_usec());
        }
        (void) snprintf(d->volname, sizeof(d->volname), "%s", json_get_string(row, "volume") ?: "");
        d->storage = s; /* if several storages share the group, any of them will do */
        d->fill.size = size;
        d->fill.is_space_short = d->is_lead_refused = false;
        d->listed_limit = limit;
        thin_update_limit(d);
        d->is_behind = json_get_bool(row, "behind", false);
        d->is_listed = true;
        return 0;
}

static int note_disks(Core *c, ThinStorage *s, json_object *rows)
{
        ThinWatch *w = thin_module_state(c)->watch;
        size_t n = 0;

        VEC_EACH (d, &w->disks)
                d->is_listed = d->storage != s;
        JSON_EACH (row, rows)
                if (note_disk(w, s, row) < 0)
                        return -ENOMEM;
        VEC_EACH (d, &w->disks) {
                if (d->is_listed)
                        w->disks.items[n++] = *d;
                else
                        free(d->failure);
        }
        w->disks.n = n;
        thin_search_guests(c);
        return 0;
}

static void list_disks(Job *j, ThinStorage *s)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO_JSON *answer = NULL;
        uint64_t interval;
        int r;

        s->list_usec = UINT64_MAX;
        if (s->is_worker_outdated && config_find(c->config, s->id))
                s->worker = worker_free(s->worker);
        s->is_worker_outdated = false;
        r = job_thin_ask(j, &(ThinCall) { &s->worker, s->id }, THIN_ACTION_LIST, &answer, &err);
        if ((r >= 0 || !config_find(c->config, s->id)) && (r = note_disks(c, s, json_get(answer, "disks"))) < 0)
                (void) error_oom(&err);
        if (thin_note_failure(&s->failure, r < 0 ? &err : NULL))
                log_warning("can't list the thin disks of storage '%s': %s", s->id, err.text);
        s->pace.step = json_get_uint(answer, "step", s->pace.step);
        s->pace.extent = json_get_uint(answer, "extent", s->pace.extent);
        s->pace.wipes = json_get_bool(answer, "wipes", s->pace.wipes);
        s->has_locks = json_get_bool(answer, "locks", s->has_locks);
        interval = MAX(LIST_INTERVAL_USEC, thin_module_state(c)->watch->disks.n * LIST_DISK_USEC);
        if (r < 0 || json_get_bool(answer, "images", false))
                s->list_usec = MIN(s->list_usec, now_usec() + (r < 0 ? LIST_RETRY_USEC : interval));
        else
                s->worker = worker_free(s->worker);
}

/* --- measuring and extending one disk. The parameter `was` is a copy of the disk's state. */

bool thin_disk_is_for_guest(const ThinDisk *d)
{
        if (d->fill.above > 0 || d->writer.pid > 0)
                return false;
        /*
         * A device that the guest does not report as a drive counts only while the guest is stalled. It is either the
         * target of a copy, or a backup's scratch image, which can stall the guest when it is full.
         */
        return d->is_drive || !d->guest || d->guest->answer_usec == 0 || d->guest->is_stalled;
}

/* Whether the next extension is a loan. It is none if a guest is about to wait for this disk. */
static bool is_loan(const ThinDisk *d)
{
        const bool is_arriving = d->guest && d->guest->is_arriving;
        const bool is_awaited =
                !is_arriving && thin_disk_is_for_guest(d) && thin_is_urgent(&d->fill, &d->storage->pace);

        return d->fill.cannot_wait && !is_awaited;
}

static ThinCall call_for(const ThinDisk *was)
{
        ThinStorage *s = was->storage;

        return (ThinCall) { &s->worker,
                            s->id,
                            was->volname,
                            was->uuid,
                            .is_for_guest = thin_disk_is_for_guest(was) || is_loan(was),
                            .is_loan = is_loan(was),
                            .is_early = !was->is_behind && !thin_is_urgent(&was->fill, &s->pace),
                            .is_outgrown = thin_get_wanted(&was->fill, &s->pace) > was->listed_limit,
                            .has_locks = s->has_locks };
}

static ThinDisk *find_again(const Job *j, const ThinDisk *was)
{
        ThinDisk *d = thin_find_disk(thin_module_state(job_get_core(j))->watch, was->device);

        return d && str_eq(d->uuid, was->uuid) ? d : NULL;
}

/*
 * Reads from the image where its data ends, because QEMU knows only what its own process has written. If this fails,
 * the end becomes known when QEMU allocates its first new cluster.
 */
static void measure(Job *j, const ThinDisk *was)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const ThinCall call = call_for(was);
        const JobAction action = { .action = "thin-measure",
                                   .args = { { "volume", was->volname },
                                             { "trace", was->fill.is_blind ? "1" : NULL },
                                             { "anew", was->is_traced ? NULL : "1" } } };
        AUTO_JSON *answer = NULL;
        ThinDisk *d;
        uint64_t end, flushed;

        find_again(j, was)->has_changed = false;
        if (job_thin_act(j, &call, &action, NULL, &answer, &err) < 0)
                log_debug("%s", err.text);
        d = find_again(j, was);
        if (!d || d->guest != was->guest || (d->writer.pid > 0) != (was->writer.pid > 0))
                return;
        d->is_traced |= was->fill.is_blind;
        if (json_get_bool(answer, "traced", false)) {
                d->fill.written -= MIN(d->fill.written, was->fill.written);
                d->fill.n_writes -= MIN(d->fill.n_writes, was->fill.n_writes);
        }
        end = MIN(json_get_uint(answer, "end", 0), d->fill.size);
        d->fill.end = MAX(d->fill.end, end);
        /*
         * Detect a trim by "flushed", not by `end`. While the kernel traces writes, `end` includes unflushed writes, so
         * a later measurement without the trace would be lower, and look like a trim.
         */
        flushed = MIN(json_get_uint(answer, "flushed", 0), d->fill.size);
        d->has_shrunk |= flushed > 0 && flushed < d->measured_end;
        if (flushed > 0 || d->writer.pid > 0)
                d->measured_end = flushed;
        d->fill.cluster = json_get_uint(answer, "cluster", 0) ?: d->fill.cluster;
        d->measured_limit = json_get_uint(answer, "limit", d->measured_limit);
        if (d->guest && d->measured_limit > d->fill.limit)
                thin_poll_guest(d->guest, now_usec());
        thin_update_limit(d);
        d->is_measured = true;
        d->measured_usec = now_usec();
}

static void note_refusal(ThinWatch *w, ThinDisk *d, const struct storaged_error *err)
{
        ThinStorage *s = d->storage;

        if (thin_note_failure(&d->failure, err))
                log_warning("can't extend thin disk %s:%s: %s", s->id, d->volname, err->text);
        if (err->code != -ENOSPC || !thin_disk_is_for_guest(d) || is_loan(d)) {
                d->retry_usec = now_usec() + RETRY_USEC;
                s->list_usec = MIN(s->list_usec, d->retry_usec);
                return;
        }
        s->full_until_usec = now_usec() + RETRY_USEC;
        VEC_EACH (other, &w->disks)
                if (other->storage == s && other->wanted_usec > 0)
                        (void) thin_note_failure(&other->failure, err);
}

/*
 * Adds a lead to the call. The lead is recorded first, so that it is also returned if the guest
 * stops, or storaged dies. Without that record, the disk grows as usual.
 */
static void ask_for_lead(Job *j, const ThinDisk *was, ThinCall *call)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const ThinStorage *s = was->storage;
        const uint64_t bytes = thin_get_lead(&was->fill, &s->pace);

        find_again(j, was)->lead = (ThinTrend) { .usec = now_usec(), .end = was->fill.end };
        if (job_temp_extension_note_lead(j, s->id, was->volname, &err) < 0) {
                log_debug("%s", err.text);
                return;
        }
        call->lead_bytes = bytes;
        call->n_busy = MAX(s->pace.n_busy, 1);
}

/*
 * Records a loan like a lead, so that it is returned once the disk is closed. A task's temporary extension has its own
 * record already. Without any record the writer still gets its space, which the next guest of the disk returns.
 */
static void record_loan(Job *j, const ThinDisk *was)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (job_temp_extension_note_lead(j, was->storage->id, was->volname, &err) < 0)
                log_debug("%s", err.text);
}

static void note_extension(ThinDisk *d, const ThinDisk *was, uint64_t size, uint64_t extension_usec)
{
        ThinStorage *s = d->storage;
        const uint64_t now = now_usec(), usec = now - was->wanted_usec;

        (void) fault_point("thin.refreshed");
        if (size > was->fill.size)
                log_info("extended thin disk %s:%s from %" PRIu64 " to %" PRIu64 " MiB in %" PRIu64 " ms", s->id,
                         d->volname, was->fill.size >> 20, size >> 20, usec / USEC_PER_MSEC);
        else
                d->retry_usec = now + RETRY_USEC;
        if (!d->failure) {
                s->pace.delay_usec = thin_note_delay(s->pace.delay_usec, usec);
                s->pace.extension_usec = thin_note_extension(s->pace.extension_usec, extension_usec);
        }
        s->rest_until_usec = now + REST_FACTOR * s->pace.delay_usec;
        (void) thin_note_failure(&d->failure, NULL);
        d->fill.size = size;
        d->is_behind = false;
        d->wanted_usec = 0;
        if (d->guest) {
                d->guest->has_grown = true;
                thin_poll_guest(d->guest, now);
        }
}

/* Notes the outcome of a disk's turn: the new `size` of its device, or `err` if that is not NULL. */
static void end_turn(Job *j, Batch *batch, const Turn *t, uint64_t size, uint64_t usec,
                     const struct storaged_error *err)
{
        const bool is_full = err && err->code == -ENOSPC;
        const bool has_no_lead = is_full || (!err && size < t->wanted + batch->storage->pace.step / 2);
        ThinDisk *d = find_again(j, &t->was);

        if (!d)
                return;
        d->goes_alone = t->is_deferred && err;
        if (d->fill.cannot_wait && (!err || is_full)) {
                const uint64_t new_size = err ? d->fill.size : size;

                d->is_short = is_full;
                d->fill.short_room = new_size < t->wanted ? MAX(new_size - MIN(new_size, d->fill.end), 1) : 0;
        }
        /* Without space for a lead, don't ask for one each second. The disk then grows in the usual steps. */
        if (t->wants_lead && has_no_lead)
                d->is_lead_refused = true;
        if (is_full && t->is_early) {
                d->fill.is_space_short = true;
                d->wanted_usec = 0;
        } else if (err) {
                note_refusal(thin_module_state(job_get_core(j))->watch, d, err);
        } else {
                note_extension(d, &t->was, size, usec);
                batch->n_grown += size > t->was.fill.size;
        }
}

/* Extends a disk, or defers that to the end of the batch. `has_company` says that other disks wait, too. */
static void begin_turn(Job *j, Batch *batch, const ThinDisk *disk, bool has_company)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const ThinPace *pace = &batch->storage->pace;
        const uint64_t begin_usec = now_usec();
        Turn t = { .was = *disk,
                   .wanted = thin_get_wanted(&disk->fill, pace) ?: disk->fill.size,
                   .wants_lead = !disk->is_behind && thin_get_lead(&disk->fill, pace) > 0 };
        ThinCall call = call_for(&t.was);
        const bool is_usual = call.is_for_guest && !call.is_outgrown && !disk->is_behind && !disk->goes_alone;
        uint64_t size = 0;
        int r = fault_point("thin.wanted");

        t.is_early = call.is_early && !call.is_loan;
        call.may_defer = is_usual && has_company && !call.is_loan;
        call.has_rivals = thin_module_state(job_get_core(j))->watch->disks.n > 1;
        if (r < 0) {
                (void) error_set(&err, r, "fault point thin.wanted");
        } else {
                if (t.wants_lead && call.is_for_guest)
                        ask_for_lead(j, &t.was, &call);
                if (t.was.writer.pid > 0)
                        record_loan(j, &t.was);
                r = job_thin_extend_in_batch(j, &batch->locks, &call, t.wanted, &size, &err);
        }
        if (r == THIN_E_DEFERRED) {
                t.is_deferred = true;
                VEC_APPEND(&batch->deferred, t);
        } else if (r != THIN_E_LATER) {
                end_turn(j, batch, &t, size, now_usec() - MAX(begin_usec, batch->locks.locked_usec),
                         r < 0 ? &err : NULL);
        }
}

/* Extends the deferred disks. One that fails is tried by itself next time. */
static void end_deferred_turns(Job *j, Batch *batch)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ThinStorage *s = batch->storage;
        AUTO_JSON *answer = NULL;
        const int r = job_thin_finish_batch(j, &batch->locks, &(ThinCall) { &s->worker, s->id }, &answer, &err);
        const unsigned n_served = batch->n_grown + (answer ? (unsigned) json_object_object_length(answer) : 0);
        const uint64_t usec_each = (now_usec() - batch->locks.locked_usec) / MAX(n_served, 1);

        VEC_EACH (t, &batch->deferred) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                json_object *row = json_get(answer, t->was.volname);
                const char *error = json_get_string(row, "error");

                if (error)
                        (void) error_set(&why, -(int) json_get_uint(row, "errno", EIO), "%s", error);
                if (r < 0)
                        end_turn(j, batch, t, 0, 0, &err);
                else if (row)
                        end_turn(j, batch, t, json_get_uint(row, "size", 0), usec_each, error ? &why : NULL);
                else
                        batch->is_time_up = true;
        }
}

/*
 * Verifies the estimate that a disk has to grow against the kernel's trace of its writes, if there is a trace. Returns
 * the disk if it really has to grow.
 */
static const ThinDisk *confirm_need(Job *j, const ThinDisk *wanting)
{
        const ThinDisk was = *wanting;
        ThinDisk *d;

        const bool is_estimate = was.fill.is_blind && was.fill.written > 0 && !was.is_behind;

        if (!is_estimate || !was.is_traced)
                return wanting;
        measure(j, &was);
        d = find_again(j, &was);
        if (d && thin_get_wanted(&d->fill, &d->storage->pace) == 0)
                d->wanted_usec = 0;
        return d && d->wanted_usec > 0 ? d : NULL;
}

/* --- choosing which disk to extend or measure next */

static bool is_more_urgent(const ThinDisk *a, const ThinDisk *b)
{
        uint64_t left_a = thin_get_usec_left(&a->fill), left_b = thin_get_usec_left(&b->fill);
        uint64_t failed_a = a->failure ? a->retry_usec : 0, failed_b = b->failure ? b->retry_usec : 0;

        /* Serve disks whose extension has failed last. Otherwise two disks that fail slowly would starve all others. */
        if (failed_a != failed_b)
                return failed_a < failed_b;
        if (a->is_behind != b->is_behind)
                return a->is_behind;
        return left_a != left_b ? left_a < left_b : a->wanted_usec < b->wanted_usec;
}

/* Leaves out the disks that have had their turn in the batch with this number. */
static ThinDisk *next_to_grow(const ThinWatch *w, const ThinStorage *s, uint64_t batch)
{
        ThinDisk *best = NULL;
        uint64_t now = now_usec();

        VEC_EACH (d, &w->disks) {
                bool is_due = d->storage == s && d->wanted_usec > 0 && d->retry_usec <= now &&
                              (s->full_until_usec <= now || d->is_behind);

                if (!is_due || d->batch == batch)
                        continue;
                if (!best || is_more_urgent(d, best))
                        best = d;
        }
        return best;
}

static const ThinDisk *next_to_measure(const ThinWatch *w, const ThinStorage *s)
{
        const ThinDisk *best = NULL;

        VEC_EACH (d, &w->disks) {
                const bool has_user = d->guest || d->writer.pid > 0;
                const bool is_outdated = !d->is_measured && !d->is_behind;
                const bool is_due = d->storage == s && has_user && is_outdated;

                if (is_due && (!best || d->measured_usec < best->measured_usec))
                        best = d;
        }
        return best;
}

static void batch_deinit(Batch *b)
{
        thin_batch_deinit(&b->locks);
        VEC_DEINIT(&b->deferred);
}

/* Extends each waiting disk once, also those that begin to wait meanwhile. Returns whether some are left for lack of
 * time. */
static bool grow_batch(Job *j, ThinStorage *s)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* a stopped job fails in its next wait, too */
        AUTO(batch_deinit) Batch batch = { .storage = s, .number = ++s->n_batches };
        Core *c = job_get_core(j);
        const ThinWatch *w = thin_module_state(c)->watch;
        ThinDisk *next;

        while (!batch.is_time_up && (next = next_to_grow(w, s, batch.number))) {
                const ThinDisk *d;

                next->batch = batch.number;
                d = confirm_need(j, next);
                if (d) {
                        begin_turn(j, &batch, d, batch.deferred.n > 0 || next_to_grow(w, s, batch.number));
                        thin_plan(c);
                }
                if (!thin_batch_is_open(&batch.locks) || c->is_stopping || job_check_stop(j, &ignored) < 0)
                        break;
                batch.is_time_up = now_usec() - batch.locks.locked_usec >= JOIN_USEC;
        }
        if (batch.deferred.n > 0)
                end_deferred_turns(j, &batch);
        if (batch.n_grown > 1)
                log_info("extended %u thin disks of storage '%s' under one lock, which was held for %" PRIu64 " ms",
                         batch.n_grown, s->id, (uint64_t) ((now_usec() - batch.locks.locked_usec) / USEC_PER_MSEC));
        return batch.is_time_up && next_to_grow(w, s, batch.number + 1);
}

/* Does one batch, one listing and one measurement at most, so that no kind of work keeps the others waiting. */
static int serve_once(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        ThinStorage *s = data;
        const bool was_long = grow_batch(j, s);
        const uint64_t released_usec = now_usec();
        const ThinDisk *d;

        thin_plan(c);
        if (s->list_usec <= now_usec())
                list_disks(j, s);
        d = next_to_measure(thin_module_state(c)->watch, s);
        if (d) {
                const ThinDisk was = *d;

                measure(j, &was);
        }
        const uint64_t free_usec = now_usec() - released_usec;
        if (was_long && free_usec < YIELD_USEC)
                TRY(job_sleep(j, YIELD_USEC - free_usec, err));
        thin_plan(c);
        return 0;
}

static const BackgroundTask serve_background_task = { .name = "grow", .run = serve_once };

void thin_serve(Core *c, ThinStorage *s)
{
        const ThinWatch *w = thin_module_state(c)->watch;

        if (background_task_has(c, &serve_background_task, s->id))
                return;
        if (s->list_usec <= now_usec() || next_to_grow(w, s, s->n_batches + 1) || next_to_measure(w, s))
                /* If this fails, the next periodic check of the thin disks tries again. */
                (void) background_task_add(c, &serve_background_task, s->id, s);
}
