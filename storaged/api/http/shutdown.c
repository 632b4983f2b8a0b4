/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shuts the daemon down in two phases.
 *
 * The first phase waits for the work that was running when the shutdown began. Meanwhile all requests are served as
 * usual: guests start, and tasks can be followed and stopped.
 *
 * The second phase waits for the work that began during the first. The last quarter of the timeout is reserved for it.
 * New local callers now have to wait for the next daemon, because a busy node would otherwise never become idle.
 *
 * Other nodes are served until the end, because this node's work may depend on their requests.
 */
#include "api/http/shutdown.h"

#include <systemd/sd-daemon.h>

#include "base/clock.h"
#include "base/log.h"
#include "core/job/task.h"
#include "core/module.h"
#include "core/nodes/stream.h"
#include "wire/json.h"

/* The polling interval. No event signals when a silent connection stops counting as work in progress. */
#define RECHECK_USEC (250 * USEC_PER_MSEC)

static unsigned count_requests(const Core *core, const ApiServer *server, uint64_t begun_usec)
{
        unsigned n = api_server_count_requests(server, begun_usec) + streams_count(core->streams);

        MODULE_EACH (module)
                if (module->hooks.count_operations)
                        n += module->hooks.count_operations(core);
        return n;
}

/* Waits for the work that began at or before begun_usec. */
static void wait_for_work(Core *core, const ApiServer *server, uint64_t begun_usec, uint64_t end_usec)
{
        while (now_usec() < end_usec && sd_event_get_state(core->event) != SD_EVENT_FINISHED) {
                if (task_store_count_running(core->tasks, begun_usec) == 0 &&
                    count_requests(core, server, begun_usec) == 0)
                        return;
                if (sd_event_run(core->event, RECHECK_USEC) < 0)
                        return;
        }
}

static void log_unfinished(Core *core, const ApiServer *server)
{
        const TaskFilter running = { .source = "active", .limit = TASK_KEEP };
        struct storaged_error err = STORAGED_ERROR_INIT;
        unsigned n_requests = count_requests(core, server, UINT64_MAX);
        AUTO_JSON *tasks = NULL;
        uint64_t total;

        if (n_requests > 0)
                log_warning("interrupting %u unfinished request(s)", n_requests);
        if (task_store_list(core->tasks, &running, &tasks, &total, &err) < 0)
                return;
        for (size_t i = 0; i < json_object_array_length(tasks); i++)
                log_warning("interrupting task %s", json_get_string(json_object_array_get_idx(tasks, i), "upid"));
}

void shutdown_wait(Core *core, ApiServer *server, uint64_t timeout_usec)
{
        uint64_t start = now_usec();
        unsigned n_tasks = task_store_count_running(core->tasks, start),
                 n_requests = count_requests(core, server, start);

        if (n_tasks + n_requests > 0) {
                log_info("waiting up to %u s for %u task(s) and %u request(s)",
                         (unsigned) (timeout_usec / USEC_PER_SEC), n_tasks, n_requests);
                (void) sd_notify(false, "STATUS=waiting for tasks and requests to finish");
        }
        wait_for_work(core, server, start, start + timeout_usec / 4 * 3);
        api_server_quiesce(server);
        log_info("no longer accepting local connections");
        wait_for_work(core, server, UINT64_MAX, start + timeout_usec);
        log_unfinished(core, server);
}
