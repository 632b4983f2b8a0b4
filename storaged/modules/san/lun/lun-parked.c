/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/lun/lun-parked.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/str.h"
#include "base/try.h"
#include "core/storage/action.h"
#include "wire/parked-paths.h"

#define POLL_USEC (5 * USEC_PER_SEC) /* as often as multipathd checks a failed path */

static bool has_parked_paths(const Core *c)
{
        AUTO(freep) char *path = xasprintf("%s" PARKED_PATHS_DIR, c->paths.root);

        return access(path, F_OK) == 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        TRY(job_act_here(j, &(ActionCall) { .type = "multipath", .action = "restore-paths" }, NULL, err));
        return has_parked_paths(job_get_core(j)) ? BACKGROUND_E_AGAIN : 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (has_parked_paths(c))
                background_task_schedule(c, &lun_parked_background_task, POLL_USEC);
}

const BackgroundTask lun_parked_background_task = {
        .name = "restore",
        .id = "paths",
        .wake_on = WAKE_ON_START | WAKE_ON_LUNS,
        .on_event = on_event,
        .run = run,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = POLL_USEC,
        .failure = "can't return the %s of a resized LUN to its map",
};
