/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Core.pauses is {guest: {first, since, storage?, why?, lasts}}. It is only shown, and decides nothing about
 * resuming. A guest that fails again whenever it is resumed counts as paused all the time.
 */
#include "core/guest/pauses.h"

#include <time.h>

#include "base/clock.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define ALARM "guest-paused"
#define MOMENT_USEC (5 * USEC_PER_SEC)

int pauses_keep(Core *c, const Inventory *guests)
{
        AUTO_JSON *kept = json_object_new_object();

        if (!kept)
                return -ENOMEM;
        INVENTORY_EACH (g, guests) {
                json_object *pause = json_get(c->pauses, g->id);
                bool may_be_paused = g->is_running && (!g->state || str_eq(g->state, "io-error"));

                if (pause && may_be_paused && json_add(kept, g->id, json_object_get(pause)) < 0)
                        return -ENOMEM;
        }
        json_object_put(c->pauses);
        c->pauses = TAKE(kept);
        return 0;
}

int pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        json_object *old = json_get(c->pauses, g->id);
        AUTO_JSON *pause = json_object_new_object();
        const Need *disk = guest_find_failed_disk(g);
        uint64_t now = now_usec(), first = json_get_uint(old, "first", now);
        /* A thin disk is about to grow, and a migration brings a pause without a cause. */
        bool may_pass = !why || !disk || (c->thin && str_eq(disk->io_status, "nospace"));
        char storage[STORAGE_ID_MAX];
        const char *volname;
        bool has_storage = disk && disk->volid && volid_split(disk->volid, storage, &volname, &ignored) >= 0;

        if (is_resumed && json_get(old, "why")) { /* what it has waited for has come */
                pauses_forget(c, g);
                return 0;
        }
        if (json_add_uint(pause, "first", first) < 0 ||
            json_add_uint(pause, "since", json_get_uint(old, "since", (uint64_t) time(NULL))) < 0 ||
            json_add_string(pause, "storage", has_storage ? storage : NULL) < 0 ||
            json_add_string(pause, "why", why ?: json_get_string(old, "why")) < 0 ||
            json_add_bool01(pause, "lasts", !may_pass || now - first >= MOMENT_USEC) < 0)
                return -ENOMEM;
        return json_add(c->pauses, g->id, TAKE(pause));
}

void pauses_forget(Core *c, const Guest *g)
{
        if (c->pauses)
                json_object_object_del(c->pauses, g->id);
}

void pauses_report(Problems *list)
{
        if (!list->core->pauses) {
                problem_undecided(list, ALARM, NULL);
                return;
        }
        json_object_object_foreach (list->core->pauses, guest, pause) {
                const Problem p = {
                        "GUEST_PAUSED",
                        SEVERITY_ERROR,
                        json_get_string(pause, "storage"),
                        .object = guest,
                        .since = json_get_uint(pause, "since", 0),
                        .remedy = "remove the cause; if the guest stays paused, run `pvesm guest resume` on its node",
                        .alarm.name = ALARM
                };

                if (json_get_bool(pause, "lasts", false))
                        problem_add(list, &p, "guest %s on node '%s' is paused by a disk error: %s", guest,
                                    list->core->node, json_get_string(pause, "why") ?: "its disk keeps failing");
                else
                        problem_undecided(list, ALARM, guest);
        }
}
