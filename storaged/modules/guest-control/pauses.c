/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks and reports the guests that an I/O error has paused; resume.c decides when to resume them. A pause has ended
 * only when the guest has completed a write, so a guest that fails again after each resume stays in the list.
 */
#include "modules/guest-control/pauses.h"

#include <time.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "core/module.h"
#include "modules/guest-control/module-state.h"

#define ALARM "guest-paused"
#define MOMENT_USEC (5 * USEC_PER_SEC)

static Pause *find(const Core *c, const Guest *g)
{
        for (size_t i = 0; guest_control_module_state(c)->pauses && i < guest_control_module_state(c)->pauses->all.n;
             i++)
                if (str_eq(guest_control_module_state(c)->pauses->all.items[i].guest, g->id))
                        return &guest_control_module_state(c)->pauses->all.items[i];
        return NULL;
}

static void drop(Pauses *pauses, size_t i)
{
        free(pauses->all.items[i].guest);
        free(pauses->all.items[i].why);
        free(pauses->all.items[i].slot);
        VEC_REMOVE(&pauses->all, i);
}

static const DiskRef *find_counted_disk(const Pause *p, const Guest *g)
{
        if (p->pid != g->pid)
                return NULL;
        GUEST_EACH_DISK_REF (disk, g)
                if (disk->is_attached && disk_ref_is_drive(disk) && str_eq(disk->slot, p->slot))
                        return disk;
        return NULL;
}

static bool may_be_paused(const Inventory *guests, const Pause *p)
{
        INVENTORY_EACH (g, guests) {
                bool may_be_stalled = g->is_running && (!g->state || guest_is_stalled(g));
                bool is_retrying = str_eq(g->state, "running") && find_counted_disk(p, g);

                if (str_eq(g->id, p->guest) && (may_be_stalled || is_retrying))
                        return true;
        }
        return false;
}

static Pause *add(Pauses *pauses, const Guest *g)
{
        Pause p = { xstrdup(g->id), .first_usec = now_usec(), .since = (uint64_t) time(NULL) };

        if (p.guest) {
                VEC_APPEND(&pauses->all, p);

                return &pauses->all.items[pauses->all.n - 1];
        }
        free(p.guest);
        return NULL;
}

int pauses_keep(Core *c, const Inventory *guests)
{
        if (!guest_control_module_state(c)->pauses &&
            !(guest_control_module_state(c)->pauses = xcalloc(1, sizeof(Pauses))))
                return -ENOMEM;
        for (size_t i = guest_control_module_state(c)->pauses->all.n; i-- > 0;)
                if (!may_be_paused(guests, &guest_control_module_state(c)->pauses->all.items[i]))
                        drop(guest_control_module_state(c)->pauses, i);
        /*
         * Add the paused guests to the list now, before pauses_note() has recorded why they are paused. Otherwise an
         * alarm that was raised before storaged's restart would end in between.
         */
        INVENTORY_EACH (g, guests)
                if (guest_is_stalled(g) && !find(c, g) && !add(guest_control_module_state(c)->pauses, g))
                        return -ENOMEM;
        return 0;
}

void pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed)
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
        bool is_hopeful;

        if (!p) /* it has ended meanwhile */
                return;
        is_hopeful = is_resumed && (p->why || !p->was_resumed);
        p->was_resumed |= is_resumed;
        if (is_hopeful && !p->is_array_full) { /* the cause may be gone, and the next look tells */
                free(TAKE(p->why));
                p->lasts = false;
                return;
        }
        if (!disk || !disk->volid || volid_split(disk->volid, p->storage, &volname, NULL) < 0)
                p->storage[0] = '\0';
        p->lasts = !may_pass || now_usec() - p->first_usec >= MOMENT_USEC;
        if (why || is_resumed)
                str_assign(&p->why, why);
}

const DiskRef *pauses_get_watched_disk(const Core *c, const Guest *g)
{
        const Pause *p = find(c, g);

        if (guest_is_stalled(g))
                return guest_find_failed_disk(g);
        return p && str_eq(g->state, "running") ? find_counted_disk(p, g) : NULL;
}

static uint64_t count_completed(const Pause *p, const DiskProgress *progress)
{
        return progress->n_writes + (p->counts_reads ? progress->n_reads : 0);
}

void pauses_note_progress(Core *c, const Guest *g, const DiskRef *disk, const DiskProgress *progress)
{
        Pause *p = find(c, g);
        const bool is_counted = p && p->pid == g->pid && str_eq(p->slot, disk->slot);

        if (is_counted && count_completed(p, progress) != p->n_completed) {
                pauses_forget(c, g);
                p = NULL;
        }
        if (!progress->is_stalled || !disk->io_status || !guest_control_module_state(c)->pauses)
                return;
        if (!p)
                p = add(guest_control_module_state(c)->pauses, g);
        alloc_check(p);
        str_assign(&p->slot, disk->slot);
        p->pid = g->pid;
        p->counts_reads = !str_eq(disk->io_status, "nospace");
        p->n_completed = count_completed(p, progress);
        p->has_failed_again = is_counted && p->was_resumed;
        p->is_array_full &= !p->counts_reads;
}

/* A thin disk that has just grown looks the same at first. Only a raw volume is known not to grow. */
void pauses_suspect_array(Core *c, const Guest *g, const DiskRef *disk)
{
        Pause *p = find(c, g);

        if (p && (p->has_failed_again || str_eq(disk->format, "raw")))
                p->is_array_full = true;
}

bool pauses_show_full_array(const Core *c, const char *storage)
{
        if (!guest_control_module_state(c)->pauses)
                return false;
        VEC_EACH (pause, &guest_control_module_state(c)->pauses->all)
                if (pause->is_array_full && pause->lasts && str_eq(pause->storage, storage))
                        return true;
        return false;
}

bool pauses_exist(const Core *c)
{
        return guest_control_module_state(c)->pauses && guest_control_module_state(c)->pauses->all.n > 0;
}

void pauses_forget(Core *c, const Guest *g)
{
        const Pause *p = find(c, g);

        if (p)
                drop(guest_control_module_state(c)->pauses,
                     (size_t) (p - guest_control_module_state(c)->pauses->all.items));
}

void pauses_end(Core *c)
{
        if (!guest_control_module_state(c)->pauses)
                return;
        while (guest_control_module_state(c)->pauses->all.n > 0)
                drop(guest_control_module_state(c)->pauses, guest_control_module_state(c)->pauses->all.n - 1);
        VEC_DEINIT(&guest_control_module_state(c)->pauses->all);
        strlist_deinit(&guest_control_module_state(c)->pauses->lost_locks);
        json_object_put(guest_control_module_state(c)->pauses->readings);
        free(TAKE(guest_control_module_state(c)->pauses));
}

bool pauses_has_lost_lock(const Core *c, const char *guest)
{
        return guest_control_module_state(c)->pauses &&
               strlist_has(&guest_control_module_state(c)->pauses->lost_locks, guest);
}

static void report_lost_lock(Problems *list, const char *guest)
{
        const Problem p = { "GUEST_LOCK_LOST", SEVERITY_ERROR, .guest = guest,
                            .remedy = MSG(
                                    SWITCH_GUEST_OFF_STOP_QM,
                                    "switch the guest off with `pvesm guest stop` or `qm stop`, and start it again"),
                            .alarm.name = ALARM };

        problem_add(list, &p,
                    MSG(GUEST_NODE_LOST_NFS_LOCK_OUTAGE,
                        "guest %s on node '%s' has lost its NFS lock in an outage, and can't use its disk"),
                    guest, list->core->node);
}

static const char *explain(Problems *list, const Pause *p)
{
        if (!p->is_array_full)
                return p->why ?: PUBLIC_MSG(DISK_KEEPS_FAILING, "its disk keeps failing");
        return p->why ? problem_text(list, "%s; %s", MSG(ARRAY_HAS_NO_SPACE, "the array has no space"), p->why)
                      : MSG(ARRAY_HAS_NO_SPACE, "the array has no space");
}

void pauses_report(Problems *list)
{
        if (!guest_control_module_state(list->core)->pauses) {
                problem_undecided(list, ALARM, NULL);
                return;
        }
        VEC_EACH (guest, &guest_control_module_state(list->core)->pauses->lost_locks)
                report_lost_lock(list, *guest);
        VEC_EACH (pause, &guest_control_module_state(list->core)->pauses->all) {
                const Problem p = {
                        "GUEST_PAUSED",
                        SEVERITY_ERROR,
                        pause->storage[0] ? pause->storage : NULL,
                        .guest = pause->guest,
                        .since = pause->since,
                        .remedy = PUBLIC_MSG(
                                DO_RESUME_GUEST,
                                "remove the cause; if the guest stays paused, run `pvesm guest resume` on its node"),
                        .alarm.name = ALARM
                };

                if (pauses_has_lost_lock(list->core, pause->guest))
                        continue;
                if (pause->lasts)
                        problem_add(list, &p,
                                    PUBLIC_MSG(GUEST_PAUSED, "guest %s on node '%s' is paused by a disk error: %s",
                                               value, node, reason),
                                    pause->guest, list->core->node, explain(list, pause));
                else
                        problem_undecided(list, ALARM, pause->guest);
        }
}
