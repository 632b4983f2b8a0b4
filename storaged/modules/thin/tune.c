/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has the helpers size the L2 caches of large thin disks (decision 0112). This is a job of its own, so that a slow or
 * failed tuning does not occupy the jobs that extend disks.
 */
#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "modules/thin/module-state.h"
#include "modules/thin/watch.h"
#include "wire/image/l2-cache.h"
#include "wire/json-literal.h"

/* Whether QEMU's default cache may be too small. The limit of a device is a little above the size of its disk. */
static bool is_large(const ThinDisk *d)
{
        return l2_cache_get_extra(d->fill.limit, d->fill.cluster) > 0;
}

static bool is_due(const ThinDisk *d, uint64_t now)
{
        /* QEMU stands still until a reopen has flushed the image, so the storage must have answered first. */
        const bool has_answered = d->measured_end > 0 || d->tuning.has_io;
        const bool is_full = d->is_behind || d->fill.end > d->fill.size;
        const bool can_ask = d->guest && !d->guest->is_arriving && !d->guest->failure;

        if (!can_ask || !d->is_drive || d->is_raw)
                return false;
        if (!is_large(d) || !has_answered || is_full)
                return false;
        return thin_tuning_is_due(&d->tuning, now) ||
               thin_tuning_is_urgent(&d->tuning, &d->fill, &d->storage->pace, now);
}

/* Returns the guest that has waited longest for its tuning, or NULL. */
static const ThinGuest *next_guest(const ThinWatch *w)
{
        const ThinDisk *best = NULL;
        uint64_t now = now_usec();

        VEC_EACH (d, &w->disks)
                if (is_due(d, now) && (!best || d->tuning.next_usec < best->tuning.next_usec))
                        best = d;
        return best ? best->guest : NULL;
}

/* Notes the result for one disk. `row` is NULL if the disk can't be tuned yet. */
static void note_result(ThinDisk *d, json_object *row)
{
        const char *failure = json_get_string(row, "failure");
        uint64_t n_uncached = json_get_uint(row, "uncached", 0);

        if (!row || (failure && ++d->tuning.n_failures < THIN_TUNING_TRIES)) {
                thin_tuning_postpone(&d->tuning, now_usec());
                return;
        }
        thin_tuning_finish(&d->tuning, json_get_uint(row, "fingerprint", 0), now_usec());
        if (failure)
                log_warning("thin disk %s:%s may be slow, because its L2 cache can't be set: %s", d->storage->id,
                            d->volname, failure);
        else if (n_uncached > 0)
                log_warning("thin disk %s:%s may be slow, because the L2 tables of %" PRIu64
                            " of its layers exceed the memory limit: remove snapshots, or use a raw volume",
                            d->storage->id, d->volname, n_uncached);
        else if (json_get(row, "uncached"))
                log_info("the L2 cache of thin disk %s:%s is set", d->storage->id, d->volname);
}

static int tune_next_guest(Job *j, void *data, struct storaged_error *err)
{
        ThinWatch *w = thin_module_state(job_get_core(j))->watch;
        AUTO_JSON *disks = json_empty_object(), *answer = NULL;
        const ThinGuest *g = next_guest(w);
        char device[24];

        (void) data;
        if (!g)
                return 0;
        VEC_EACH (d, &w->disks) {
                d->tuning.is_running = d->guest == g && is_large(d);
                (void) snprintf(device, sizeof(device), "%" PRIu64, d->device);
                if (d->tuning.is_running)
                        JSON_SET(disks, J_UINT(device, d->tuning.fingerprint));
        }
        if (fault_point("thin.tune") == 0 &&
            job_agent(j, thin_guest_get_agent(g), "tune", &g->process, disks, &answer, err) < 0)
                log_debug("%s", err->text);
        /* A disk that has changed its guest during the wait has lost `is_running`. */
        VEC_EACH (d, &w->disks) {
                (void) snprintf(device, sizeof(device), "%" PRIu64, d->device);
                if (d->tuning.is_running)
                        note_result(d, json_get(answer, device));
        }
        thin_plan(job_get_core(j));
        return 0;
}

static const BackgroundTask tune_background_task = { .name = "tune", .id = "thin disks", .run = tune_next_guest };

void thin_tune(Core *c)
{
        ThinWatch *w = thin_module_state(c)->watch;
        const uint64_t now = now_usec();

        VEC_EACH (d, &w->disks)
                thin_tuning_note_limit(&d->tuning, d->listed_limit, now);
        if (next_guest(w))
                background_task_schedule(c, &tune_background_task, 0);
}
