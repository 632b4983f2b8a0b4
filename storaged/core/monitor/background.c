/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/monitor/background.h"

#include <errno.h>
#include <stddef.h>

#include "base/clock.h"

#define WAITING_MAX 16384u
#define END_WAIT_USEC (5 * USEC_PER_SEC)

static void work_run(OffloadJob *job)
{
        BackgroundWork *work = job->userdata;

        work->run(work->userdata);
}

static void work_done(OffloadJob *job)
{
        BackgroundWork *work = job->userdata;

        LIST_REMOVE(work, entry);
        work->background->n_begun--;
        work->done(work->userdata);
}

int background_begin(Background *b, sd_event *event, BackgroundWork *work)
{
        int r = b->offload ? 0 : offload_new(&b->offload, event);

        if (r < 0)
                return r;
        if (b->n_begun >= WAITING_MAX)
                return -EAGAIN;
        work->background = b;
        work->job = (OffloadJob) { .run = work_run, .done = work_done, .userdata = work };
        r = offload_submit(b->offload, &work->job);
        if (r < 0)
                return r;
        LIST_INSERT_HEAD(&b->begun, work, entry);
        b->n_begun++;
        return 0;
}

void background_end(Background *b)
{
        if (offload_end(TAKE(b->offload), END_WAIT_USEC))
                return;
        while (!LIST_EMPTY(&b->begun))
                work_done(&LIST_FIRST(&b->begun)->job);
}
