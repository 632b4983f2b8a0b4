/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/lun/lun-outage.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "modules/guest-control/outage.h"
#include "modules/san/lun/lun.h"
#include "wire/json-rows.h"

#define POLL_USEC (2 * USEC_PER_SEC)
/* A short outage must not stop a guest, which may hardly need its disk. This time is enough to ask and pause it. */
#define MARGIN_S 12

/* Returns for how many seconds multipathd still queues I/O on a map without paths, or -1 if it does not count down. */
static long get_seconds_left(json_object *lun)
{
        const char *queueing = json_get_string(lun, "queueing") ?: "";
        char *unit;
        long seconds = strtol(queueing, &unit, 10);

        return unit != queueing && str_eq(unit, " sec") ? seconds : -1;
}

static bool is_dead(json_object *lun)
{
        return json_get_string(lun, "dm") && json_get_uint(lun, "n_active", 0) == 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ending = STRLIST_INIT;
        JobCall *call = job_call_new(j, err, "reading the LUNs");
        AUTO_JSON *inventory = NULL;
        bool is_counting = false;

        (void) data;
        if (!call)
                return err->code;
        luns_query(job_get_core(j), LUNS_CURRENT, job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, &inventory, err));
        JSON_EACH (lun, json_get(inventory, "luns")) {
                if (!is_dead(lun) || get_seconds_left(lun) < 0)
                        continue;
                is_counting = true;
                if (get_seconds_left(lun) <= MARGIN_S)
                        strlist_append(&ending, json_get_string(lun, "dm"));
        }
        if (ending.n > 0)
                TRY(job_outage_pause_on_maps(j, &ending, err));
        return is_counting ? BACKGROUND_E_AGAIN : 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList dead = STRLIST_INIT;
        bool may_queue = false;

        if (!e->inventory)
                return;
        JSON_EACH (lun, json_get(e->inventory, "luns")) {
                const char *queueing = json_get_string(lun, "queueing") ?: "";

                if (!is_dead(lun))
                        continue;
                strlist_append(&dead, json_get_string(lun, "dm"));
                /* Until multipathd has noticed the loss, it shows the number of checks that it will wait. */
                may_queue |= str_ends_with(queueing, " sec") || str_ends_with(queueing, " chk");
        }
        outage_note_dead_maps(c, &dead);
        if (may_queue)
                background_task_schedule(c, &lun_outage_background_task, POLL_USEC);
}

const BackgroundTask lun_outage_background_task = {
        .name = "watch",
        .id = "queueing",
        .wake_on = WAKE_ON_LUNS,
        .on_event = on_event,
        .run = run,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = POLL_USEC,
        .failure = "can't watch the %s of a LUN without paths",
};
