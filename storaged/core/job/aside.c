/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One thread for what the daemon itself reads and writes in the cluster directory: leases, tickets, secrets,
 * certificates, storage.cfg. Each call there has a timeout (base/guard.h), so a hung file system fails the work within
 * seconds and never blocks the event loop. Whoever began the work waits, and nobody else uses its data meanwhile.
 *
 * One piece of work may read thousands of files, so the signs of life have a second thread.
 */
#include "core/job/aside.h"

#include "base/clock.h"
#include "base/guard.h"

#define END_WAIT_USEC USEC_PER_SEC

TAILQ_HEAD(AsideList, Aside);

struct Asides {
        Offload *offload, *vital;
        struct AsideList begun; /* whose `done` was not called yet */
};

static void work_run(OffloadJob *job)
{
        Aside *work = job->userdata;

        work->run(work);
}

static void work_done(OffloadJob *job)
{
        Aside *work = job->userdata;

        TAILQ_REMOVE(&work->core->asides->begun, work, entry);
        work->done(work);
}

static Asides *asides_get(Core *c)
{
        Asides *a = c->asides;

        if (a)
                return a;
        a = calloc(1, sizeof(*a));
        if (!a || offload_new(&a->offload, c->event) < 0 || offload_new(&a->vital, c->event) < 0) {
                (void) offload_end(a ? a->offload : NULL, 0);
                free(a);
                return NULL;
        }
        TAILQ_INIT(&a->begun);
        c->asides = a;
        return a;
}

void aside_begin(Core *c, Aside *work)
{
        Asides *a = guard_covers(c->paths.cluster) && !c->is_stopping ? asides_get(c) : NULL;

        work->core = c;
        work->job = (OffloadJob) { .run = work_run, .done = work_done, .userdata = work };
        if (a && offload_submit(work->is_vital ? a->vital : a->offload, &work->job) >= 0) {
                TAILQ_INSERT_TAIL(&a->begun, work, entry);
                return;
        }
        work->run(work);
        work->done(work);
}

bool aside_end(Core *c)
{
        Asides *a = c->asides;
        Aside *work;
        bool is_hanging;

        if (!a)
                return true;
        is_hanging = offload_end(a->offload, END_WAIT_USEC);
        if (offload_end(a->vital, is_hanging ? 0 : END_WAIT_USEC) || is_hanging)
                return false;
        while ((work = TAILQ_FIRST(&a->begun)))
                work_done(&work->job);
        c->asides = NULL;
        free(a);
        return true;
}

static void free_work(Aside *work)
{
        free(work);
}

void aside_detach(Core *c, void (*run)(Aside *work))
{
        Aside *work = malloc(sizeof(*work));

        if (!work)
                return;
        *work = (Aside) { .run = run, .done = free_work };
        aside_begin(c, work);
}
