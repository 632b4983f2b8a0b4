/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks and reports the guests that an I/O error has paused; resume.c decides when to resume them. A guest that fails
 * again after each resume counts as continuously paused.
 */
#include "modules/guest/pauses.h"

#include <time.h>

#include "base/clock.h"
#include "base/macro.h"
#include "modules/guest/module-state.h"

#define ALARM "guest-paused"
#define MOMENT_USEC (5 * USEC_PER_SEC)

static Pause *find(const Core *c, const Guest *g)
{
        for (size_t i = 0; guest_module_state(c)->pauses && i < guest_module_state(c)->pauses->all.n; i++)
                if (str_eq(guest_module_state(c)->pauses->all.items[i].guest, g->id))
                        return &guest_module_state(c)->pauses->all.items[i];
        return NULL;
}

static void drop(Pauses *pauses, size_t i)
{
        free(pauses->all.items[i].guest);
        free(pauses->all.items[i].why);
        VEC_REMOVE(&pauses->all, i);
}

static bool may_be_paused(const Inventory *guests, const char *id)
{
        INVENTORY_EACH (g, guests) {
                bool may_be_stalled = g->is_running && (!g->state || guest_is_stalled(g));

                if (str_eq(g->id, id) && may_be_stalled)
                        return true;
        }
        return false;
}

static Pause *add(Pauses *pauses, const Guest *g)
{
        Pause p = { strdup(g->id), .first_usec = now_usec(), .since = (uint64_t) time(NULL) };

        if (p.guest && VEC_PUSH(&pauses->all, p) >= 0)
                return &pauses->all.items[pauses->all.n - 1];
        free(p.guest);
        return NULL;
}

int pauses_keep(Core *c, const Inventory *guests)
{
        if (!guest_module_state(c)->pauses && !(guest_module_state(c)->pauses = calloc(1, sizeof(Pauses))))
                return -ENOMEM;
        for (size_t i = guest_module_state(c)->pauses->all.n; i-- > 0;)
                if (!may_be_paused(guests, guest_module_state(c)->pauses->all.items[i].guest))
                        drop(guest_module_state(c)->pauses, i);
        /*
         * Add the paused guests to the list now, before pauses_note() has recorded why they are paused. Otherwise an
         * alarm that was raised before storaged's restart would end in between.
         */
        INVENTORY_EACH (g, guests)
                if (guest_is_stalled(g) && !find(c, g) && !add(guest_module_state(c)->pauses, g))
                        return -ENOMEM;
        return 0;
}

int pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed)
{
        Pause *p = find(c, g);
        const DiskRef *disk = guest_find_failed_disk(g);
        /*
         * The pause may be temporary: a full thin disk is about to grow, and a guest that was migrated while paused
         * shows no failed disk.
         */
        bool may_pass =
                !why || !disk || (MODULE_CALL(grows_thin_disks, false, c) && str_eq(disk->io_status, "nospace"));
        const char *volname;

        if (!p)
                p = add(guest_module_state(c)->pauses, g);
        if (!p)
                return -ENOMEM;
        if (is_resumed && p->why) { /* the cause of the pause is gone */
                pauses_forget(c, g);
                return 0;
        }
        if (!disk || !disk->volid || volid_split(disk->volid, p->storage, &volname, NULL) < 0)
                p->storage[0] = '\0';
        p->lasts = !may_pass || now_usec() - p->first_usec >= MOMENT_USEC;
        return why ? str_set(&p->why, why) : 0;
}

void pauses_forget(Core *c, const Guest *g)
{
        const Pause *p = find(c, g);

        if (p)
                drop(guest_module_state(c)->pauses, (size_t) (p - guest_module_state(c)->pauses->all.items));
}

void pauses_end(Core *c)
{
        if (!guest_module_state(c)->pauses)
                return;
        while (guest_module_state(c)->pauses->all.n > 0)
                drop(guest_module_state(c)->pauses, guest_module_state(c)->pauses->all.n - 1);
        VEC_DEINIT(&guest_module_state(c)->pauses->all);
        strlist_deinit(&guest_module_state(c)->pauses->lost_locks);
        json_object_put(guest_module_state(c)->pauses->readings);
        free(TAKE(guest_module_state(c)->pauses));
}

bool pauses_has_lost_lock(const Core *c, const char *guest)
{
        return guest_module_state(c)->pauses && strlist_has(&guest_module_state(c)->pauses->lost_locks, guest);
}

static void report_lost_lock(Problems *list, const char *guest)
{
        const Problem p = { "GUEST_LOCK_LOST", SEVERITY_ERROR, .object = guest,
                            .remedy = "switch the guest off with `pvesm guest stop` or `qm stop`, and start it again",
                            .alarm.name = ALARM };

        problem_add(list, &p, "guest %s on node '%s' has lost its NFS lock in an outage, and can't use its disk", guest,
                    list->core->node);
}

void pauses_report(Problems *list)
{
        if (!guest_module_state(list->core)->pauses) {
                problem_undecided(list, ALARM, NULL);
                return;
        }
        VEC_EACH (guest, &guest_module_state(list->core)->pauses->lost_locks)
                report_lost_lock(list, *guest);
        VEC_EACH (pause, &guest_module_state(list->core)->pauses->all) {
                const Problem p = {
                        "GUEST_PAUSED",
                        SEVERITY_ERROR,
                        pause->storage[0] ? pause->storage : NULL,
                        .object = pause->guest,
                        .since = pause->since,
                        .remedy = "remove the cause; if the guest stays paused, run `pvesm guest resume` on its node",
                        .alarm.name = ALARM
                };

                if (pauses_has_lost_lock(list->core, pause->guest))
                        continue;
                if (pause->lasts)
                        problem_add(list, &p, "guest %s on node '%s' is paused by a disk error: %s", pause->guest,
                                    list->core->node, pause->why ?: "its disk keeps failing");
                else
                        problem_undecided(list, ALARM, pause->guest);
        }
}
