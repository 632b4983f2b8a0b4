/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Nothing tells a node that another one has changed the metadata, so a node with active volumes asks its plugin at
 * intervals. While the metadata is unchanged, that costs two small reads of each LUN.
 */
#include "modules/san/vg/vg-stray.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/storage/action.h"
#include "core/storage/storage.h"
#include "core/volume/records.h"
#include "modules/guest/inventory.h"
#include "modules/san/module-state.h"
#include "modules/san/record-kinds.h"
#include "modules/san/vg/vg-missed.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ALARM "stray-disk"
#define INTERVAL_USEC (5 * USEC_PER_SEC)
#define TIMEOUT_USEC (60 * USEC_PER_SEC)

static bool is_watched(const Core *c, const StorageConfig *s)
{
        return s && s->type && type_find_action(s->type, "stray-list") && storage_config_is_usable_on(s, c->node);
}

static void list_watched(const Core *c, StrList *ret)
{
        for (size_t i = 0; c->config && i < c->config->n_storages; i++)
                if (is_watched(c, c->config->storages[i]))
                        strlist_append(ret, c->config->storages[i]->id);
}

/* Whether this node has active volumes in the storage's group, or the record of a stray device there. */
static bool may_have_stray(const Core *c, const StorageConfig *s)
{
        const char *vg = storage_get_volume_group(s);
        AUTO(freep) char *dir = xasprintf("/dev/%s", vg);

        return access(dir, F_OK) == 0 || record_exists(&c->paths, &stray_extents_record_kind, vg) != 0;
}

/* Answers with {"stray": [{"lv", "closed"?}]}. Leaves *ret NULL if the storage can't be asked now. */
static int ask_plugin(Job *j, const StorageConfig *s, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("action", "stray-list"), J_VALUE("params", json_empty_object()));
        const StorageCall call = { .op = "act", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC };

        if (!may_have_stray(job_get_core(j), s)) {
                *ret = JSON_OBJECT(J_VALUE("stray", json_array()));
                return 0;
        }
        return storage_get_status(job_get_core(j), s)->state == STORAGE_ACTIVE ? job_storage(j, s, &call, ret, err) : 0;
}

static int publish(Job *j, const char *name, json_object *answer, struct storaged_error *err)
{
        SanModuleState *san = san_module_state(job_get_core(j));
        AUTO_JSON *old = NULL;

        if (json_object_equal(answer, json_get(san->published_stray, name)))
                return 0;
        if (json_count_rows(json_get(answer, "stray")) > 0)
                TRY(job_record_write(j, &stray_devices_record_kind, name, answer, NULL, err));
        else if (job_record_read(j, &stray_devices_record_kind, name, &old, err) < 0 || old)
                TRY(job_record_remove(j, &stray_devices_record_kind, name, NULL, err));
        JSON_SET(san->published_stray, J_VALUE(name, json_object_get(answer)));
        return 0;
}

/* A move of the guest's disk to another storage is a repair, although the old volume stays as it is. */
static int dismiss_if_moved(Job *j, const char *storage, const char *lv, struct storaged_error *err)
{
        const ActionCall call = { VOLUME_GROUP_PLUGIN, "stray-dismiss", storage,
                                  &(struct storaged_pair) { "volume", lv }, 1 };
        AUTO(freep) char *volid = xasprintf("%s:%s", storage, lv);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;

        if (job_read_move_state(j, volid, &records, &ignored) < 0 || records->move_state.state != MOVE_PHASE_MOVED)
                return 0;
        return job_act_here(j, &call, NULL, err);
}

/* Updates what is known and published about one storage. Returns 1 if it has to be examined again later. */
static int examine(Job *j, const char *id, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        AUTO(freep) char *name = NULL;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL, *published = NULL;
        bool is_in_use;

        if (!is_watched(c, s))
                return 0;
        is_in_use = may_have_stray(c, s);
        if (s->is_shared)
                name = xasprintf("%s@%s", storage_get_volume_group(s), c->node);
        TRY(ask_plugin(j, s, &answer, err));
        if (!answer)
                return 1;
        if (name && json_count_rows(json_get(answer, "stray")) > 0)
                (void) job_record_read(j, &stray_devices_record_kind, name, &published, &ignored);
        job_missed_pause(j, id, json_get(answer, "stray"), json_get(published, "stray"));
        JSON_SET(san_module_state(c)->stray, J_VALUE(id, json_object_get(answer)));
        if (name)
                TRY(publish(j, name, answer, err));
        job_missed_repair(j, id, json_get(answer, "stray"));
        JSON_EACH (row, json_get(answer, "stray"))
                if (json_get_bool(row, "closed", false))
                        TRY(dismiss_if_moved(j, id, json_get_string(row, "lv"), err));
        return is_in_use || json_count_rows(json_get(answer, "stray")) > 0;
}

static int examine_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        int result = 0;

        (void) data;
        list_watched(job_get_core(j), &ids);
        VEC_EACH (id, &ids) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = examine(j, *id, &why);

                if (r < 0)
                        result = error_quote(err, r, &why, "%s", why.text);
                else if (r > 0 && result == 0)
                        result = BACKGROUND_E_AGAIN;
        }
        return result;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        list_watched(c, &ids);
        if (e->storage ? strlist_has(&ids, e->storage) : ids.n > 0)
                background_task_schedule(c, &vg_stray_background_task, INTERVAL_USEC);
}

const BackgroundTask vg_stray_background_task = {
        .name = "find",
        .id = "stray devices",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG | WAKE_ON_VOLUME,
        .on_event = on_event,
        .run = examine_all,
        .retry_first_usec = INTERVAL_USEC,
        .retry_max_usec = INTERVAL_USEC,
        .failure = "can't look for %s",
};

/* Returns "guest ID" for a guest of this node that has the volume, or else "a process". */
static const char *name_user(Problems *list, const char *volid, enum inventory_depth depth)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };

        (void) job_inventory_here(list->job, &(InventoryQuery) { depth, .volid = volid }, &guests, &ignored);
        INVENTORY_EACH (g, &guests)
                if (guest_find_disk_ref(g, volid))
                        return problem_text(list, "guest %s", g->id);
        return "a process";
}

static Problem make_problem(Problems *list, const char *storage, const char *lv)
{
        return (Problem) { "VOLUME_STRAY", SEVERITY_ERROR, problem_text(list, "%s", storage),
                           .volume = problem_text(list, "%s:%s", storage, lv),
                           .alarm = { .name = ALARM, .detail = problem_text(list, "%s", lv), .is_immediate = true } };
}

static void report_closed(Problems *list, const char *storage, const char *lv)
{
        const char *volid = problem_text(list, "%s:%s", storage, lv), *node = list->core->node;
        const char *summary =
                problem_text(list,
                             "%s on node '%s' has left data of volume %s in space that LVM no longer gives to it, so "
                             "the volume is not activated, and nothing is allocated in the group",
                             name_user(list, volid, INVENTORY_VISIBLE), node, volid);
        Problem p = make_problem(list, storage, lv);

        p.remedy = problem_text(list,
                                "restore the metadata from before the vgcfgrestore or pvmove (see storaged-lvm(7)), or "
                                "give that data up with `pvesm vg abandon %s %s --node %s`",
                                storage, lv, node);
        p.alarm.text = problem_text(list, "%s; %s", summary, p.remedy);
        problem_add(list, &p, "%s", summary);
}

static void report_moving(Problems *list, const char *storage, const char *lv)
{
        const char *volid = problem_text(list, "%s:%s", storage, lv);
        const char *summary =
                problem_text(list,
                             "%s on node '%s' has volume %s open while pvmove on another node moves it, so "
                             "its guest is paused, and nothing is allocated in the group",
                             name_user(list, volid, INVENTORY_PROCESSES), list->core->node, volid);
        Problem p = make_problem(list, storage, lv);

        p.remedy =
                "wait for the end of the move, or end it with `pvmove --abort`; storaged then repairs the volume, and "
                "resumes the guest. A shared disk is not repaired: copy it to another storage with `pvesm move`";
        p.alarm.text = problem_text(list, "%s; %s", summary, p.remedy);
        problem_add(list, &p, "%s", summary);
}

static void report_open(Problems *list, const char *storage, const char *lv)
{
        const char *volid = problem_text(list, "%s:%s", storage, lv);
        const char *user = name_user(list, volid, INVENTORY_PROCESSES);
        Problem p = make_problem(list, storage, lv);

        p.remedy = problem_text(
                list,
                "don't stop the guest, because only its device leads to its data: copy the disk to another "
                "storage with `pvesm move %s STORAGE`, or see storaged-lvm(7) to undo a vgcfgrestore",
                volid);
        p.alarm.text = problem_text(list,
                                    "%s on node '%s' has volume %s open on space that LVM no longer gives to it, as "
                                    "after pvmove or vgcfgrestore, so nothing is allocated in the group; %s",
                                    user, list->core->node, volid, p.remedy);
        problem_add(list, &p,
                    "%s on node '%s' has volume %s open on space that LVM no longer gives to it, as after pvmove or "
                    "vgcfgrestore, so nothing is allocated in the group",
                    user, list->core->node, volid);
}

/* Only the command `doctor` waits for fresh answers. If that fails, the last ones are reported. */
void problems_of_stray_devices(Problems *list)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = list->core;

        if (!san_module_state(c)->stray)
                return;
        list_watched(c, &ids);
        VEC_EACH (id, &ids) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO_JSON *answer = NULL;

                if (list->use == PROBLEMS_EXAMINED)
                        (void) examine(list->job, *id, &ignored);
                answer = json_object_get(json_get(san_module_state(c)->stray, *id));
                if (!answer)
                        problem_undecided(list, ALARM, *id);
                JSON_EACH (row, json_get(answer, "stray"))
                        if (json_get_bool(row, "closed", false))
                                report_closed(list, *id, json_get_string(row, "lv"));
                        else if (json_get(row, "pvmove") && !json_get_bool(json_get(row, "pvmove"), "ended", false))
                                report_moving(list, *id, json_get_string(row, "lv"));
                        else
                                report_open(list, *id, json_get_string(row, "lv"));
        }
        if (ids.n > 0) /* a volume may have been activated by hand */
                background_task_schedule(c, &vg_stray_background_task, INTERVAL_USEC);
}
