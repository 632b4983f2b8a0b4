/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watches this node's thin disks, to find those that have to grow.
 *
 * An image grows only by writes to its device, and the kernel counts those writes. So one read of /proc/diskstats shows
 * which guests may have come near the end of their devices. Only these guests are asked how far they have written. An
 * idle guest is never asked.
 */
#include "modules/thin/watch.h"

#include <glob.h>
#include <sys/param.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "core/config/traits.h"
#include "host/guest-process.h"
#include "modules/thin/extend.h"
#include "modules/thin/temp-extension.h"
#include "modules/thin/module-state.h"

#define DISKSTATS "/proc/diskstats"
#define SECTOR 512
#define PAGE 4096
/* The time that an extension is assumed to take until one has been measured. */
#define FIRST_DELAY_USEC USEC_PER_SEC
#define FIRST_EXTENSION_USEC (500 * USEC_PER_MSEC)
#define BUSY_USEC (10 * USEC_PER_SEC) /* polling is fast for this long after a disk was written to */
/* the interval between polls of a guest that sends events, or whose polls fail */
#define SLOW_SPACING_USEC (2 * USEC_PER_SEC)
#define WAITING_SPACING_USEC (10 * USEC_PER_SEC)
#define OVERLAY_POLL_USEC (4 * USEC_PER_SEC)
/* Multiplied by the number of disks, this spaces out the checks for trims, which bounds their cost. */
#define TRIM_SPACING_USEC USEC_PER_SEC
#define OVERFLOW_SPACING_USEC (10 * USEC_PER_SEC)
#define LATE_ANSWER_USEC (2 * USEC_PER_SEC)

static int by_device(const void *key, const void *item)
{
        uint64_t a = *(const uint64_t *) key, b = ((const ThinDisk *) item)->device;

        return a < b ? -1 : a > b;
}

ThinDisk *thin_find_disk(const ThinWatch *w, uint64_t device)
{
        return w->disks.n ? bsearch(&device, w->disks.items, w->disks.n, sizeof(ThinDisk), by_device) : NULL;
}

/*
 * Raises the device's maximum size if the guest has tried to write beyond it, for example because a crash has leaked
 * qcow2 clusters.
 */
void thin_update_limit(ThinDisk *d)
{
        d->fill.limit = MAX(d->listed_limit, d->measured_limit);
        if (d->fill.end > d->fill.limit)
                d->fill.limit = 2 * d->fill.end;
}

/*
 * The time during which a disk waits for its extension is left out, because the guest may be paused then. So is the
 * time before the image's end is known.
 */
void thin_sample_speed(ThinDisk *d, uint64_t now)
{
        const bool is_end_known = d->measured_end > 0 && !d->fill.is_blind;

        if (is_end_known && d->wanted_usec == 0)
                thin_note_speed(&d->fill.speed, d->fill.end, now);
        else
                d->fill.speed.usec = 0;
}

bool thin_has_used_lead(const Core *c, const char *storage, const char *volname)
{
        const ThinWatch *w = thin_module_state(c)->watch;

        if (!w)
                return false;
        VEC_EACH (d, &w->disks)
                if (str_eq(d->storage->id, storage) && str_eq(d->volname, volname))
                        return d->guest && d->lead.usec == 0 && !thin_has_lead(&d->fill, &d->storage->pace);
        return false;
}

bool thin_note_failure(char **failure, const struct storaged_error *err)
{
        bool is_new = err && err->code != -ECANCELED && !str_eq(*failure, err->text);

        free(*failure);
        *failure = err ? xstrdup(err->text) : NULL;
        return is_new;
}

/* --- reading the kernel's I/O counters */

enum { STAT_READS, STAT_WRITES = 4, STAT_SECTORS_WRITTEN = 6, STAT_MAX };

/*
 * Estimates the writes to a disk that uses the page cache, because the device's counters show them too late. Each page
 * that the writing process has written counts as a write that may have allocated a new cluster of this disk.
 */
static void count_cached(ThinWatch *w, ThinDisk *d, uint64_t now)
{
        uint64_t n_pages = guest_process_get_written(d->guest ? (pid_t) d->guest->process.pid : d->writer.pid) / PAGE;

        if (n_pages > d->n_pages) {
                d->fill.n_writes += n_pages - d->n_pages;
                d->has_changed |= d->fill.is_blind;
                w->busy_usec = now;
        }
        d->n_pages = n_pages;
}

/*
 * Polls a libvirt guest whose process has written a lot. During a backup, the guest writes to an overlay, and no event
 * reports those writes. The thin disk must grow for them in advance, because the later merge of the overlay can't wait
 * for space.
 */
static void count_overlays(const ThinDisk *d, uint64_t now)
{
        const uint64_t step = d->storage->pace.step;
        ThinGuest *g = d->guest;
        uint64_t written;

        if (thin_guest_get_agent(g) != AGENT_LIBVIRT || now - g->counted_usec < OVERLAY_POLL_USEC)
                return;
        g->counted_usec = now;
        written = guest_process_get_written((pid_t) g->process.pid);
        if ((written - g->written) / PAGE * thin_get_write_cost(&d->fill) >= step && fault_point("thin.poll") == 0) {
                g->written = written;
                thin_poll_guest(g, now);
        }
}

static void count_disk(Core *c, ThinDisk *d, const uint64_t stats[static STAT_MAX], uint64_t now)
{
        uint64_t usec = now - thin_module_state(c)->watch->counted_usec;

        const bool may_be_used = !d->is_counted || stats[STAT_READS] != d->n_reads || stats[STAT_WRITES] != d->n_writes;
        const bool was_written =
                d->is_counted && stats[STAT_WRITES] > d->n_writes && stats[STAT_SECTORS_WRITTEN] >= d->n_sectors;

        const bool has_user = d->guest || d->writer.pid > 0;

        if (!has_user && may_be_used)
                thin_search_guests(c);
        d->tuning.has_io |= d->is_counted && may_be_used;
        d->fill.rate = thin_fade_rate(d->fill.rate, usec);
        if (has_user && was_written) {
                uint64_t bytes = (stats[STAT_SECTORS_WRITTEN] - d->n_sectors) * SECTOR;

                d->fill.n_writes += stats[STAT_WRITES] - d->n_writes;
                d->fill.written += bytes;
                /*
                 * Update the write rate only if there is no overlay. Otherwise the writes come from its merge, whose
                 * size is known.
                 */
                if (d->fill.above == 0)
                        d->fill.rate = thin_raise_rate(d->fill.rate, bytes, usec);
                d->is_written = d->has_changed = true;
                thin_module_state(c)->watch->busy_usec = now;
        }
        const bool lacks_events = d->guest ? !(d->guest->is_heard && d->alert[0]) : has_user;
        if (lacks_events && (d->is_cached || d->fill.is_blind))
                count_cached(thin_module_state(c)->watch, d, now);
        if (d->fill.n_writes == 0) /* without writes, the image's end is still the one that the guest has reported */
                thin_sample_speed(d, now);
        if (d->guest)
                count_overlays(d, now);
        d->n_reads = stats[STAT_READS];
        d->n_writes = stats[STAT_WRITES];
        d->n_sectors = stats[STAT_SECTORS_WRITTEN];
        d->is_counted = true;
}

static int count_all(Core *c, uint64_t now, struct storaged_error *err)
{
        char line[512], buffer[4096];
        AUTO(fclosep) FILE *f = fopen(DISKSTATS, "re");

        if (!f)
                return error_set(err, -errno, MSG(CANNOT_READ, "can't read " DISKSTATS ": %s"), strerror(errno));
        (void) setvbuf(f, buffer, _IOFBF, sizeof(buffer)); /* the default would take four times the system calls */
        while (fgets(line, sizeof(line), f)) {
                char *at = line;
                unsigned major = (unsigned) strtoul(at, &at, 10), minor = (unsigned) strtoul(at, &at, 10);
                ThinDisk *d = thin_find_disk(thin_module_state(c)->watch, makedev(major, minor));
                uint64_t stats[STAT_MAX];

                if (!d)
                        continue;
                at += strspn(at, " ");
                at += strcspn(at, " "); /* skips the device's name */
                for (size_t i = 0; i < STAT_MAX; i++)
                        stats[i] = strtoull(at, &at, 10);
                count_disk(c, d, stats, now);
        }
        thin_module_state(c)->watch->counted_usec = now;
        return 0;
}

/* --- deciding which polls, extensions and reductions are due */

/*
 * Whether to read the kernel's trace of writes, because QEMU does not say how far it has written. The image itself
 * shows new clusters only after a flush.
 */
static bool needs_trace(const ThinDisk *d, uint64_t now)
{
        const bool is_pressing = d->fill.cannot_wait || thin_needs_poll(&d->fill, &d->storage->pace);
        const uint64_t spacing = is_pressing ? THIN_POLL_USEC : SLOW_SPACING_USEC;

        if (!d->fill.is_blind || d->fill.size >= d->fill.limit)
                return false;
        return !d->is_traced || (d->has_changed && now - d->measured_usec >= spacing);
}

/* Whether the volume could be reduced while its guest runs. */
static bool can_reduce(const ThinDisk *d)
{
        const bool is_end_known =
                d->guest && !d->guest->is_arriving && d->is_measured && d->measured_end > 0 && !d->fill.is_blind;
        const bool may_shrink = d->is_policy_known && !d->never_pauses && !d->is_raw && !d->storage->pace.wipes;

        return is_end_known && may_shrink;
}

/* Asks a guest with a lead once a minute how far it has written, and returns the lead if the guest has slowed down. */
static void review_lead(Core *c, ThinDisk *d, uint64_t now)
{
        const ThinStorage *s = d->storage;
        const uint64_t due_usec = d->lead.usec + THIN_TREND_USEC;

        if (d->lead.usec == 0 || now < due_usec || d->guest->is_being_asked)
                return;
        if (d->guest->answer_usec < due_usec) {
                thin_poll_guest(d->guest, MAX(now, d->guest->asked_usec + SLOW_SPACING_USEC));
                return;
        }
        thin_note_trend(&d->lead, d->fill.end, now);
        if (thin_has_lead(&d->fill, &s->pace)) {
                if (thin_uses_lead(&d->fill, &s->pace, d->lead.rate))
                        return;
                temp_extension_return_surplus(c, s->id, d->volname, &s->pace);
        }
        d->lead = (ThinTrend) { 0 };
}

/*
 * Schedules the return of a disk's surplus space. No counter shows a trim if the array ignores discards, so the image
 * is measured again. The measured end lags behind unflushed writes, so it is used only if it has decreased.
 */
static void plan_reduction(Core *c, ThinDisk *d, uint64_t now)
{
        const ThinStorage *s = d->storage;
        uint64_t spacing = SLOW_SPACING_USEC + thin_module_state(c)->watch->disks.n * TRIM_SPACING_USEC;

        if (!can_reduce(d))
                return;
        review_lead(c, d, now);
        if (d->lead.usec > 0) /* the lead would look like surplus space; its review also covers a trim */
                return;
        if ((d->has_shrunk || d->judged_pid != d->guest->process.pid) &&
            thin_get_cut(&d->fill, &s->pace, d->has_shrunk ? d->measured_end : d->fill.end) > 0)
                temp_extension_return_surplus(c, s->id, d->volname, &s->pace);
        d->has_shrunk = false;
        d->judged_pid = d->guest->process.pid;
        if (d->has_changed && d->fill.size > d->fill.highest + 2 * s->pace.step && now - d->measured_usec >= spacing)
                d->is_measured = false;
}

/*
 * Returns true if the disk has to grow, and its guest still runs. The guest is checked because no event reports its
 * end, so the counted writes may come from a later resize or repair.
 */
static bool needs_growth(Core *c, const ThinDisk *d, uint64_t now)
{
        AUTO(freep) char *started = NULL;
        const ThinPace *pace = &d->storage->pace;
        const bool may_rest = !d->fill.cannot_wait && !thin_is_urgent(&d->fill, pace);
        const bool is_resting = may_rest && now < d->storage->rest_until_usec;
        const bool is_wanted =
                thin_get_lead(&d->fill, pace) > 0 || (thin_get_wanted(&d->fill, pace) > 0 && !is_resting);

        if (d->writer.pid > 0) /* an image that can't be measured, such as a raw one, does not grow */
                return d->measured_end > 0 && is_wanted;
        if (!d->guest || !d->is_written || !is_wanted)
                return false;
        if (guest_process_get_start((pid_t) d->guest->process.pid, &started) != -ESRCH)
                return true;
        thin_search_guests(c);
        return false;
}

/* Allows a lead only for a disk that can return it. A measurement that is merely being repeated changes nothing. */
static void plan_lead(ThinDisk *d)
{
        if (d->is_measured || d->is_lead_refused)
                d->fill.may_lead = can_reduce(d) && d->is_drive && !d->is_lead_refused;
}

static bool is_answer_late(const ThinGuest *g, uint64_t now)
{
        if (g->is_being_asked)
                return g->asked_usec + LATE_ANSWER_USEC < now;
        return g->due_usec > 0 && g->due_usec + LATE_ANSWER_USEC < now;
}

static uint64_t get_poll_spacing(const ThinDisk *d)
{
        /* A disk that is due for a lead gets it whatever its guest says next, and many such guests wait at once. */
        if (!d->failure && thin_get_lead(&d->fill, &d->storage->pace) > 0)
                return WAITING_SPACING_USEC;
        if ((d->guest->is_heard && d->alert[0]) || d->guest->failure)
                return SLOW_SPACING_USEC;
        return THIN_POLL_USEC;
}

static void plan_disk(Core *c, ThinDisk *d, uint64_t now)
{
        ThinGuest *g = d->guest;

        const bool can_ask = g && !g->is_being_asked;

        if (g && is_answer_late(g, now))
                d->fill.is_blind = true;
        if (can_ask && thin_needs_poll(&d->fill, &d->storage->pace) && fault_point("thin.poll") == 0)
                thin_poll_guest(g, MAX(now, g->asked_usec + get_poll_spacing(d)));
        /* Poll the guest if it may write beyond the end of the device, because no kernel counter shows such a write. */
        if (can_ask && thin_may_overflow(&d->fill))
                thin_poll_guest(g, MAX(now, g->asked_usec + OVERFLOW_SPACING_USEC));
        /*
         * Measure an image again if it was written to while its device has the maximum size. The maximum depends on the
         * image's header, which changes when the guest's manager enlarges the image, or takes a snapshot inside it.
         */
        if (d->has_changed && d->fill.size >= d->fill.limit && now - d->measured_usec >= SLOW_SPACING_USEC)
                d->is_measured = false;
        if (needs_trace(d, now))
                d->is_measured = false;
        thin_update_limit(d);
        if (d->is_behind || needs_growth(c, d, now)) {
                d->wanted_usec = d->wanted_usec ?: now;
        } else {
                d->wanted_usec = 0;
                (void) thin_note_failure(&d->failure, NULL);
        }
}

static void count_busy(ThinWatch *w)
{
        VEC_EACH (s, &w->storages)
                (*s)->pace.n_busy = 0;
        VEC_EACH (d, &w->disks)
                if (d->guest && thin_is_busy(&d->fill, &d->storage->pace))
                        d->storage->pace.n_busy++;
}

void thin_plan(Core *c)
{
        background_task_schedule(c, &thin_background_task, 0);
}

/* Reads the kernel's I/O counters, and starts the polls and extensions that are due. Never waits. */
static int tick(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        ThinWatch *w = thin_module_state(c)->watch;
        uint64_t now = now_usec();
        int r = w->disks.n > 0 && now - w->counted_usec >= THIN_POLL_USEC / 2 ? count_all(c, now, err) : 0;

        (void) data;
        count_busy(w);
        VEC_EACH (d, &w->disks) {
                plan_reduction(c, d, now);
                plan_lead(d);
                thin_plan_loan(c, d);
                plan_disk(c, d, now);
        }
        VEC_EACH (s, &w->storages) {
                thin_serve(c, *s);
                if ((*s)->list_usec != UINT64_MAX)
                        background_task_schedule(c, &thin_background_task,
                                                 MAX((*s)->list_usec, now + THIN_POLL_IDLE_USEC) - now);
        }
        thin_poll(c);
        thin_listen(c);
        thin_tune(c);
        if (w->disks.n > 0)
                background_task_schedule(c, &thin_background_task,
                                         now - w->busy_usec < BUSY_USEC ? THIN_POLL_USEC : THIN_POLL_IDLE_USEC);
        return r;
}

/* --- choosing the storages to watch */

/*
 * Returns true if /dev has active qcow2 volumes of the storage. The storage's property `thin` is not consulted, because
 * existing disks stay thin when that property is removed.
 */
static bool has_active_images(const StorageConfig *s)
{
        AUTO(freep) char *dir = NULL, *pattern = NULL;
        glob_t found;
        int r;

        if (storage_expand(s, storage_get_traits(s)->location, &dir) < 0)
                return true;
        pattern = xasprintf("%s/*.qcow2", dir);
        r = glob(pattern, GLOB_NOSORT, NULL, &found);
        globfree(&found);
        return r != GLOB_NOMATCH;
}

static ThinStorage *find_storage(const Core *c, const char *id)
{
        for (size_t i = 0; thin_module_state(c)->watch && i < thin_module_state(c)->watch->storages.n; i++)
                if (str_eq(thin_module_state(c)->watch->storages.items[i]->id, id))
                        return thin_module_state(c)->watch->storages.items[i];
        return NULL;
}

/* Begins to watch a storage. Returns NULL if the storage needs no watching. */
static ThinStorage *add_storage(Core *c, const StorageConfig *s)
{
        AUTO(freep) ThinStorage *fresh = NULL;

        const bool can_be_thin = s && s->type && type_find_action(s->type, THIN_ACTION_LIST);

        if (!can_be_thin || !has_active_images(s))
                return NULL;
        thin_module_state(c)->watch = thin_module_state(c)->watch ?: xcalloc(1, sizeof(*thin_module_state(c)->watch));
        fresh = xcalloc(1, sizeof(*fresh));
        if (!thin_module_state(c)->watch || !fresh)
                return NULL;
        VEC_APPEND(&thin_module_state(c)->watch->storages, fresh);
        (void) snprintf(fresh->id, sizeof(fresh->id), "%s", s->id);
        fresh->pace.delay_usec = FIRST_DELAY_USEC;
        fresh->pace.extension_usec = FIRST_EXTENSION_USEC;
        return TAKE(fresh);
}

static void list_again(Core *c, const char *id)
{
        const StorageConfig *config = config_find(c->config, id);
        ThinStorage *s = find_storage(c, id);

        if (!s)
                s = add_storage(c, config);
        if (!s || !config)
                return;
        const bool is_idle = !s->worker && !s->failure && s->list_usec == UINT64_MAX;
        if (is_idle && !has_active_images(config))
                return;
        s->list_usec = s->full_until_usec = 0;
        thin_plan(c);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        if (!c->config || c->is_stopping)
                return;
        if (e->trigger == WAKE_ON_VOLUME || e->trigger == WAKE_ON_STATUS) {
                if (e->trigger == WAKE_ON_VOLUME || !find_storage(c, e->storage))
                        list_again(c, e->storage);
                return;
        }
        for (size_t i = 0; thin_module_state(c)->watch && i < thin_module_state(c)->watch->storages.n; i++)
                thin_module_state(c)->watch->storages.items[i]->is_worker_outdated = true;
        for (size_t i = 0; i < c->config->n_storages; i++)
                list_again(c, c->config->storages[i]->id);
}

const BackgroundTask thin_background_task = {
        .name = "watch",
        .id = "thin disks",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG | WAKE_ON_STATUS | WAKE_ON_VOLUME,
        .on_event = on_event,
        .run = tick,
        .failure = "can't watch the thin disks",
};

void thin_end_watch(Core *c)
{
        AUTO(freep) ThinWatch *w = TAKE(thin_module_state(c)->watch);

        strlist_deinit(&thin_module_state(c)->task_loans);
        if (!w)
                return;
        (void) sd_event_source_disable_unref(w->opens);
        VEC_DEINIT(&w->shortages);
        VEC_EACH (d, &w->disks)
                free(d->failure);
        VEC_EACH (g, &w->guests)
                thin_guest_free(*g);
        VEC_EACH (s, &w->storages) {
                (void) worker_free((*s)->worker);
                free((*s)->failure);
                free(*s);
        }
        for (size_t agent = 0; agent < AGENT_MAX; agent++) {
                for (size_t i = 0; i < THIN_LANES; i++)
                        qmp_hold_deinit(&w->lanes[agent][i].hold);
                qmp_hold_deinit(&w->listeners[agent].hold);
        }
        VEC_DEINIT(&w->disks);
        VEC_DEINIT(&w->guests);
        VEC_DEINIT(&w->storages);
}
