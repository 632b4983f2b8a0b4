/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Processes items concurrently. The job is split in two recursively until there are enough concurrent parts, and each
 * part repeatedly takes the next unprocessed item.
 */
#include "base/try.h"
#include "core/job/each.h"

typedef struct Items {
        size_t n, next;
        job_item fn;
        void *data;
} Items;

typedef struct Lanes {
        Items *items;
        size_t n;
} Lanes;

static int run_lanes(Job *j, Items *items, size_t n_lanes, struct storaged_error *err);

static int run_half(Job *j, void *data, struct storaged_error *err)
{
        const Lanes *l = data;

        return run_lanes(j, l->items, l->n / 2, err);
}

static int run_rest(Job *j, void *data, struct storaged_error *err)
{
        const Lanes *l = data;

        return run_lanes(j, l->items, l->n - l->n / 2, err);
}

static int run_lanes(Job *j, Items *items, size_t n_lanes, struct storaged_error *err)
{
        if (n_lanes > 1)
                return job_both(j, run_half, run_rest, &(Lanes) { items, n_lanes }, err);
        while (items->next < items->n) {
                TRY(job_check_stop(j, err));
                TRY(items->fn(j, items->next++, items->data, err));
        }
        return 0;
}

int job_each(Job *j, size_t n, size_t at_once, job_item fn, void *data, struct storaged_error *err)
{
        return run_lanes(j, &(Items) { n, 0, fn, data }, n < at_once ? n : at_once, err);
}
