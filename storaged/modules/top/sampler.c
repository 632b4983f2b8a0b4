/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node with a SAN always takes samples, for the history and the alarm. Other nodes take them only while somebody
 * reads the figures. Guests and LUNs are listed apart from the samples, because a listing may hang with a storage.
 */
#include "modules/top/sampler.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/san/lun/lun.h"
#include "modules/top/module-state.h"

#define WATCHED_PERIOD_USEC (2 * USEC_PER_SEC)
#define IDLE_PERIOD_USEC (5 * USEC_PER_SEC) /* divides the usual scrape intervals, so rates come out even */
#define WATCHED_FOR_USEC (10 * USEC_PER_SEC)
#define SCRAPED_FOR_USEC (600 * USEC_PER_SEC)
/* How old the list of disks may get. Not every change of a guest causes an event. */
#define WATCHED_LIST_AGE_USEC (10 * USEC_PER_SEC)
#define SCRAPED_LIST_AGE_USEC (120 * USEC_PER_SEC)
#define USELESS_LIST_AGE_USEC (600 * USEC_PER_SEC) /* a younger list is shown while a hung guest delays the next */
#define DISK_STATS_MAX (64u << 20)

static bool is_watched(const TopModuleState *top)
{
        return now_usec() < top->watched_until_usec;
}

static bool has_readers(const TopModuleState *top)
{
        return is_watched(top) || now_usec() < top->scraped_until_usec;
}

/* --- taking samples */

typedef struct Reading {
        const char *path;
        DiskStats *stats;
        uint64_t usec;
} Reading;

/* Runs in a thread, because the kernel adds up each counter over all processors, which takes long on a large node. */
static int read_counters(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        Reading *reading = data;
        AUTO(freep) char *text = NULL;
        int r = fs_read_file(reading->path, DISK_STATS_MAX, &text, NULL);

        (void) is_ending;
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), reading->path, strerror(-r));
        reading->usec = now_usec();
        return disk_stats_parse(text, reading->stats) < 0 ? error_oom(err) : 0;
}

static int ask_libvirt(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return job_metered_disks_ask_libvirt(j, &top_module_state(job_get_core(j))->disks, err);
}

/* A task of its own, because libvirt may hang with a storage, and the kernel's counters are needed most then. */
static const BackgroundTask libvirt_background_task = {
        .name = "sample",
        .id = "libvirt's I/O counters",
        .run = ask_libvirt,
};

static int take_sample(Job *j, void *data, struct storaged_error *err)
{
        TopModuleState *top = top_module_state(job_get_core(j));
        AUTO(freep) char *path = xasprintf("%s/proc/diskstats", job_get_core(j)->paths.root);
        AUTO(disk_stats_deinit) DiskStats stats = { 0 };
        Reading reading = { path, &stats };

        (void) data;
        top->read_error = job_thread(j, "reading the I/O counters", read_counters, &reading, err);
        TRY(top->read_error);
        interval_advance(&top->interval, &stats, reading.usec);
        metered_luns_record(&top->luns, &top->interval, clock_usec(CLOCK_REALTIME) / USEC_PER_SEC / 60);
        if (has_readers(top))
                metered_disks_record(&top->disks, &top->interval);
        if (is_watched(top) && !background_task_is_running(job_get_core(j), &libvirt_background_task))
                background_task_begin(job_get_core(j), &libvirt_background_task);
        return 0;
}

/* Schedules the next sample, if anybody needs one. */
static void plan_sample(Core *c)
{
        TopModuleState *top = top_module_state(c);
        uint64_t period = is_watched(top) ? WATCHED_PERIOD_USEC : IDLE_PERIOD_USEC;

        top->is_sampling = has_readers(top) || top->luns.has_san;
        if (top->is_sampling)
                background_task_schedule(c, &sampler_background_task, period);
        else
                interval_deinit(&top->interval);
}

static void start_sampling(Core *c)
{
        TopModuleState *top = top_module_state(c);

        if (!top->is_sampling)
                background_task_schedule(c, &sampler_background_task, 0);
        top->is_sampling = true;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        TopModuleState *top = top_module_state(c);

        if (e->trigger != WAKE_ON_LUNS) {
                top->are_disks_current = false;
                return;
        }
        top->luns_current_until_usec = e->inventory ? now_usec() + WATCHED_LIST_AGE_USEC : 0;
        if (!e->inventory || c->is_stopping)
                return;
        metered_luns_update(&top->luns, json_get(e->inventory, "luns"));
        if (top->luns.has_san)
                start_sampling(c);
}

const BackgroundTask sampler_background_task = {
        .name = "sample",
        .id = "I/O counters",
        .wake_on = WAKE_ON_LUNS | WAKE_ON_VOLUME | WAKE_ON_DOMAINS,
        .on_event = on_event,
        .run = take_sample,
        .on_done = plan_sample,
};

/* --- listing the disks and LUNs for a reader */

static int list_disks(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return job_metered_disks_update(j, &top_module_state(job_get_core(j))->disks, err);
}

static const BackgroundTask listing_background_task = {
        .name = "list",
        .id = "guests' disks",
        .run = list_disks,
        .failure = "can't list the guests' disks for their I/O figures",
};

static void refresh_disks(Core *c, uint64_t max_age_usec)
{
        TopModuleState *top = top_module_state(c);
        uint64_t age = now_usec() - top->disks_asked_usec;

        if (now_usec() - top->disks.listed_usec > USELESS_LIST_AGE_USEC)
                metered_disks_deinit(&top->disks);
        if (background_task_is_running(c, &listing_background_task))
                return;
        if (age < (top->are_disks_current ? max_age_usec : WATCHED_PERIOD_USEC))
                return;
        top->are_disks_current = true;
        top->disks_asked_usec = now_usec();
        background_task_begin(c, &listing_background_task);
}

/* Ignores the reply, because each new inventory also arrives as an event. */
static void on_luns_listed(void *core, const Reply *reply, const struct storaged_error *err)
{
        (void) reply, (void) err;
        top_module_state(core)->is_listing_luns = false;
}

static void refresh_luns(Core *c)
{
        TopModuleState *top = top_module_state(c);

        if (now_usec() < top->luns_current_until_usec || top->is_listing_luns)
                return;
        top->is_listing_luns = true;
        luns_query(c, 0, on_luns_listed, c);
}

void sampler_note_watcher(Core *c)
{
        TopModuleState *top = top_module_state(c);
        bool is_new = !is_watched(top);

        if (is_new && top->is_sampling && !background_task_is_running(c, &sampler_background_task))
                background_task_schedule(c, &sampler_background_task, WATCHED_PERIOD_USEC);
        top->watched_until_usec = now_usec() + WATCHED_FOR_USEC;
        start_sampling(c);
        refresh_disks(c, WATCHED_LIST_AGE_USEC);
        if (is_new) {
                top->disks_wanted_usec = top->disks_asked_usec;
                VEC_EACH (disk, &top->disks.all)
                        disk->counts = (GuestCounts) { .wanted_usec = now_usec() };
        }
        refresh_luns(c);
}

void sampler_note_scrape(Core *c)
{
        top_module_state(c)->scraped_until_usec = now_usec() + SCRAPED_FOR_USEC;
        start_sampling(c);
        refresh_disks(c, SCRAPED_LIST_AGE_USEC);
}
