/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-control/outage.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/consent.h"
#include "modules/guest-control/control.h"
#include "modules/guest/host-disk.h"
#include "modules/guest-control/module-state.h"
#include "modules/guest-control/record-kinds.h"
#include "modules/guest-control/resume.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* The name of a guest's record. The start time tells its process from a later one with the same id. */
static char *make_name(const Guest *g)
{
        const char *ticks = strrchr(g->started ?: "", '/'); /* the part before it names the boot */

        return xasprintf("%" PRIu64 "-%s", g->pid, ticks ? ticks + 1 : "");
}

static bool is_on_maps(const Core *c, const DiskRef *disk, const StrList *maps)
{
        VEC_EACH (map, maps)
                if (disk->is_attached && disk->path && host_disk_is_built_on(c->paths.root, disk->path, *map))
                        return true;
        return false;
}

void outage_note_dead_maps(Core *c, const StrList *maps)
{
        GuestControlModuleState *state = guest_control_module_state(c);

        if (maps->n < state->dead_maps.n)
                background_task_schedule(c, &resume_background_task, 0);
        strlist_deinit(&state->dead_maps);
        VEC_EACH (map, maps)
                strlist_append(&state->dead_maps, *map);
        state->knows_dead_maps = true;
}

void outage_note_moved_volumes(Core *c, const char *storage, const StrList *volids)
{
        GuestControlModuleState *state = guest_control_module_state(c);
        json_object *list = json_array();

        if (volids->n < json_count_rows(json_get(state->moved_volumes, storage)))
                background_task_schedule(c, &resume_background_task, 0);
        VEC_EACH (volid, volids)
                alloc_check(json_push_unique(list, *volid) >= 0);
        state->moved_volumes = state->moved_volumes ?: json_empty_object();
        JSON_SET(state->moved_volumes, J_VALUE(storage, list));
}

static int check_not_moved(const Core *c, const DiskRef *disk, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;
        json_object *moved;

        if (!disk->volid || !disk->is_attached || volid_split(disk->volid, storage, &volname, NULL) < 0)
                return 0;
        s = config_find(c->config, storage);
        moved = json_get(guest_control_module_state(c)->moved_volumes, storage);
        const bool is_watched = s && s->type && type_find_action(s->type, "pvmove-follow");
        if (is_watched && !moved)
                return error_set(err, -EAGAIN, MSG(STORAGE_NOT_EXAMINED_YET, "storage '%s' has not been examined yet"),
                                 storage);
        JSON_EACH (volid, moved)
                if (disk_ref_has_id(disk, json_object_get_string(volid)))
                        return error_set(err, -EBUSY,
                                         MSG(PVMOVE_MOVES_ITS_DISK, "pvmove on another node is moving its disk '%s'"),
                                         disk->volid);
        return 0;
}

int outage_check_ended(const Core *c, const Guest *g, struct storaged_error *err)
{
        const GuestControlModuleState *state = guest_control_module_state(c);

        GUEST_EACH_DISK_REF (disk, g) {
                if (!state->knows_dead_maps || is_on_maps(c, disk, &state->dead_maps))
                        return error_set(err, -EAGAIN, MSG(LUN_OF_DISK_HAS_NO_PATH, "a LUN of its disks has no path"));
                TRY(check_not_moved(c, disk, err));
        }
        return 0;
}

/* --- pausing. Each guest has its own job, because QEMU answers only when the queued requests have ended. */

typedef struct OutagePause {
        Core *core;
        Guest guest;
        char *name;
        const char *cause;
} OutagePause;

static void pause_free(void *data)
{
        OutagePause *p = data;

        json_object_object_del(guest_control_module_state(p->core)->being_paused, p->name);
        guest_control_module_state(p->core)->last_paused_usec = now_usec();
        guest_deinit(&p->guest);
        free(p->name);
        free(p);
}

static int note_pause(Job *j, void *data, struct storaged_error *err)
{
        const OutagePause *p = data;
        AUTO_JSON *record = JSON_OBJECT(J_STRING("guest", p->guest.id));

        (void) j;
        TRY(record_store(&p->core->paths, &outage_pause_record_kind, p->name, record, FENCE_NONE, err));
        log_warning("guest %s: pausing it, because %s", p->guest.id, p->cause);
        return 0;
}

static int run_pause(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        OutagePause *p = data;
        AUTO(guest_control_deinit) GuestControl control = { &p->guest, PAUSE_OUTAGE };
        int r = job_guest_pause(j, &control, note_pause, p, err);

        (void) ret;
        background_task_schedule(p->core, &resume_background_task, 0);
        return r;
}

static void on_paused(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err)
                log_warning("can't pause a guest whose disk must not be used: %s", err->text);
}

static int begin_pause(Core *c, const Guest *g, const char *cause)
{
        AUTO(freep) char *name = make_name(g);
        AUTO_JSON *copy = guest_to_json(g);
        GuestControlModuleState *state = guest_control_module_state(c);
        OutagePause *p;

        if (json_get(state->being_paused, name))
                return 0;
        state->being_paused = state->being_paused ?: json_empty_object();
        JSON_SET(state->being_paused, J_BOOL01(name, true));
        p = xcalloc(1, sizeof(*p));
        *p = (OutagePause) { .core = c, .name = TAKE(name), .cause = cause };
        if (guest_from_json(copy, &p->guest) < 0) {
                pause_free(p);
                return -ENOMEM;
        }
        job_begin(c, &(JobSpec) { "pause", g->id, .run = run_pause, .data = p, .free_data = pause_free }, on_paused,
                  NULL);
        return 0;
}

/* A disk with `werror=report` or `ignore` is meant to get its errors, for example in a guest that mirrors two arrays.
 */
static bool must_be_paused(const Core *c, const Guest *g, const StrList *maps, const StrList *changeable)
{
        GUEST_EACH_DISK_REF (disk, g) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (!disk->volid || disk->never_pauses || volid_split(disk->volid, storage, &volname, NULL) < 0)
                        continue;
                if (strlist_has(changeable, storage) && is_on_maps(c, disk, maps))
                        return str_eq(g->state, "running");
        }
        return false;
}

int job_outage_pause_on_maps(Job *j, const StrList *maps, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList changeable = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        Core *c = job_get_core(j);

        TRY(job_consent_list(j, (ConsentFacts) { CONSENT_UPKEEP }, &changeable, err));
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE }, &guests, err));
        INVENTORY_EACH (g, &guests)
                if (must_be_paused(c, g, maps, &changeable) &&
                    begin_pause(c, g, "a LUN has no path, and multipath is about to fail its I/O") < 0)
                        return error_oom(err);
        return 0;
}

int job_outage_pause_on_volume(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        size_t n_guests = 0, n_still = 0;

        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE, .volid = volid }, &guests, err));
        INVENTORY_EACH (g, &guests) {
                const DiskRef *disk = guest_find_disk_ref(g, volid);

                if (!g->is_running || !disk || !disk->is_attached)
                        continue;
                n_guests++;
                n_still += str_eq(g->state, "paused") || str_eq(g->state, "prelaunch") || guest_is_stalled(g);
                if (str_eq(g->state, "running") &&
                    begin_pause(job_get_core(j), g, "pvmove on another node moves its disk") < 0)
                        return error_oom(err);
        }
        return n_guests > 0 && n_still == n_guests;
}

/* --- finding the paused guests again */

static Guest *find_guest(Inventory *guests, const char *name)
{
        INVENTORY_EACH (g, guests) {
                AUTO(freep) char *own = make_name(g);

                if (g->is_running && str_eq(own, name))
                        return g;
        }
        return NULL;
}

int outage_mark_guests(Core *c, Inventory *guests, uint64_t read_usec, struct storaged_error *err)
{
        const GuestControlModuleState *state = guest_control_module_state(c);
        /* An inventory from before the end of a pause may still show that guest as running. */
        const bool is_pausing = state->being_paused && json_object_object_length(state->being_paused) > 0;
        const bool is_current = !is_pausing && read_usec > state->last_paused_usec;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        TRY(record_list_names(&c->paths, &outage_pause_record_kind, &names, err));
        VEC_EACH (name, &names) {
                Guest *g = find_guest(guests, *name);

                if (g && str_eq(g->state, "paused"))
                        g->is_paused_for_outage = true;
                else if (is_current && (!g || g->state)) /* a guest without a state has not answered */
                        TRY(record_remove(&c->paths, &outage_pause_record_kind, *name, FENCE_NONE, err));
        }
        return 0;
}
