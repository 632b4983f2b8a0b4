/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The request to stop and the wait for the end are two background tasks, because each gets its own time limit. */
#include "core/volume/voided-task.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/background-task.h"
#include "core/nodes/node-call.h"
#include "core/nodes/running.h"

#define ANSWER_USEC (2 * USEC_PER_SEC) /* a node that does not answer delays a guest's start by no more than this */
#define END_USEC (15 * USEC_PER_SEC)   /* longer than it takes to give up on a worker that hangs */
#define POLL_USEC (50 * USEC_PER_MSEC)

typedef struct VoidedTask {
        char *volid, *node, *upid;
} VoidedTask;

static void free_task(void *task)
{
        VoidedTask *t = task;

        free(t->volid);
        free(t->node);
        free(t->upid);
        free(t);
}

static char *make_id(const char *volid, const char *node)
{
        return xasprintf("%s@%s", volid, node);
}

static void add_step(Core *c, const BackgroundTask *step, const char *volid, const char *node, const char *upid)
{
        AUTO(freep) char *id = make_id(volid, node);
        VoidedTask *t = xcalloc(1, sizeof(*t));

        *t = (VoidedTask) { xstrdup(volid), xstrdup(node), xstrdup(upid) };
        (void) background_task_add(c, step, id, t); /* this fails only if storaged is ending */
}

static int await_end(Job *j, void *task, struct storaged_error *err)
{
        const VoidedTask *t = task;

        (void) job_task_wait(j, &(NodeTask) { t->node, t->upid }, err);
        return 0;
}

static const BackgroundTask await_step = { .name = "await-reader", .run = await_end, .free_data = free_task };

static int request_stop(Job *j, void *task, struct storaged_error *err)
{
        const VoidedTask *t = task;

        if (job_task_stop(j, &(NodeTask) { t->node, t->upid }, err) >= 0)
                add_step(job_get_core(j), &await_step, t->volid, t->node, t->upid);
        return 0;
}

static const BackgroundTask stop_step = { .name = "stop-reader", .run = request_stop, .free_data = free_task };

void voided_task_stop(Core *c, const char *volid, const char *node, const char *upid)
{
        add_step(c, &stop_step, volid, node, upid);
}

static bool is_worth_waiting(const Core *c, const char *volid, uint64_t waited_usec)
{
        MEMBER_EACH (m, c->members) {
                AUTO(freep) char *id = make_id(volid, m->name);

                if (!m->is_online || running_is_late(c, m->name))
                        continue;
                if (waited_usec < ANSWER_USEC && background_task_has(c, &stop_step, id))
                        return true;
                if (waited_usec < END_USEC && background_task_has(c, &await_step, id))
                        return true;
        }
        return false;
}

int job_voided_tasks_wait(Job *j, const char *volid, uint64_t since_usec, struct storaged_error *err)
{
        while (is_worth_waiting(job_get_core(j), volid, now_usec() - since_usec))
                TRY(job_sleep(j, POLL_USEC, err));
        return 0;
}
