/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the handler of a route as a job: RouteJob in route.h. */
#include "api/request.h"
#include "base/alloc.h"
#include "core/job/job.h"

static int run_handler(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        Request *r = request;

        return r->route->job.run(j, r, ret, err);
}

static void release_request(void *request)
{
        (void) request_unref(request);
}

/* Passes the job's reply on, unless the job's function has answered the request itself. */
static void on_job_reply(void *request, const Reply *reply, const struct storaged_error *err)
{
        AUTO(request_unrefp) Request *r = request;

        if (!r->is_done)
                request_on_reply(r, reply, err);
}

static const char *get_job_id(const Request *r)
{
        const char *id = r->route->job.id;
        AUTO(freep) char *parameter = NULL;

        if (!id)
                return r->core->node;
        if (id[0] != '{')
                return id;
        parameter = xstrndup(id + 1, strlen(id) - strlen("{}"));
        return request_get(r, parameter) ?: "";
}

void request_begin_job(Request *r)
{
        const JobSpec spec = { .name = r->route->job.name,
                               .id = get_job_id(r),
                               .run = run_handler,
                               .data = request_ref(r),
                               .free_data = release_request };

        /* The reply has a reference of its own, because it comes before or after the job has freed its data. */
        job_begin(r->core, &spec, on_job_reply, request_ref(r));
}
