/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports the problems of volume groups. A status request must not block, so these checks use the last inventory of
 * LUNs and the nodes' last answers.
 */
#include "modules/health/monitor/group-problems.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/background-task.h"
#include "core/storage/group.h"
#include "core/storage/sharing.h"
#include "core/volume/state.h"
#include "core/volume/unleased.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/namesakes.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/san/lun/lun-watch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define AGAIN_USEC (10 * USEC_PER_SEC)

/* --- finding the volumes that two nodes have open */

/* Reports a volume that is open on two nodes, unless it is being migrated or is a shared disk. */
static void add_open_twice(Job *j, const char *storage, const char *lv, const char *other, json_object *rows)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;
        AUTO(freep) char *volid = NULL;
        struct storaged_volname name;
        json_object *row;

        if (volname_parse_leased(STORAGED_NAMING_LVM, lv, &name, NULL) < 0)
                return;
        volid = xasprintf("%s:%s", storage, lv);
        if (job_read_records(j, volid, &records, &err) >= 0 &&
            (records->is_shared_disk || volume_is_migrating(records)))
                return;
        row = json_push_object(rows);
        JSON_SET(row, J_STRING("volume", volid), J_STRING("node", other));
}

/*
 * Finds the volumes that this node and another both have open. The others are asked only if this node has one open.
 * After an error, `rows` may be incomplete.
 */
static int compare_open(Job *j, const char *storage, const char *vg, const StrList *nodes, json_object *rows)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers here = { 0 }, all = { 0 };
        int r = job_group_ask_active(j, vg, (const char *const[]) { job_get_core(j)->node, NULL }, &here, &err);
        bool is_complete = r >= 0 && here.items[0].data;
        json_object *row;

        for (size_t i = 0; r >= 0 && (row = json_get_row(json_get(here.items[0].data, "active"), i)); i++) {
                const char *lv = json_get_string(row, "lv") ?: "";

                if (json_get_uint(row, "open", 0) == 0)
                        continue;
                if (all.n == 0)
                        TRY(job_group_ask_active(j, vg, (const char *const *) nodes->items, &all, &err));
                for (size_t k = 0; k < all.n; k++) {
                        is_complete &= all.items[k].data != NULL;
                        if (!all.items[k].is_local && group_is_open(&all.items[k], lv))
                                add_open_twice(j, storage, lv, all.items[k].node, rows);
                }
        }
        if (r < 0)
                return r;
        return is_complete ? 0 : -EAGAIN;
}

static int find_open_twice(Job *j, const char *storage, json_object *rows)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage);
        char vg[128];
        int r;

        if (!s || !storage_config_is_enabled_on(s, c->node) || !unleased_can_be_active(c, s))
                return 0;
        (void) snprintf(vg, sizeof(vg), "%s", storage_get_volume_group(s));
        r = TRY(sharing_list_nodes(c, s, &nodes));
        return nodes.n < 2 ? r : compare_open(j, storage, vg, &nodes, rows);
}

static int read_all(Job *j, void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        job_open_volumes_read(j, NULL);
        return 0;
}

static const BackgroundTask open_volumes_background_task = { "read", "open volumes", .run = read_all };

static void read_storage(Job *j, const char *storage)
{
        AUTO_JSON *rows = json_array();
        int r = find_open_twice(j, storage, rows);
        Core *c = job_get_core(j);
        WatchedStorage *w = c->is_stopping ? NULL : storage_watch_find(health_module_state(c)->monitor, storage);
        bool has_changed;

        if (!w)
                return;
        w->are_openers_known = r >= 0;
        if (r >= 0 || json_count_rows(rows) > 0) {
                has_changed = json_count_rows(rows) != json_count_rows(w->open_twice);
                json_object_put(w->open_twice);
                w->open_twice = TAKE(rows);
                if (has_changed)
                        storage_watch_announce(health_module_state(c)->monitor, storage);
        }
        if (json_count_rows(w->open_twice) > 0)
                background_task_schedule(c, &open_volumes_background_task, AGAIN_USEC);
}

void job_open_volumes_read(Job *j, const char *storage)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT; /* storage.cfg may change while we wait */
        const Core *c = job_get_core(j);

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (storage_get_volume_group(s) && (!storage || str_eq(s->id, storage)))
                        strlist_append(&ids, s->id); /* after a failure, the storage's last result stays */
        }
        for (size_t i = 0; i < ids.n && !c->is_stopping; i++)
                read_storage(j, ids.items[i]);
}

/* --- reporting a volume group's problems */

static Problem make_problem(const StorageConfig *s, const char *code)
{
        return (Problem) { code, .storage = s->id,
                           .alarm = { "health-check", s->id, code, .is_shared = s->is_shared } };
}

static void leave_undecided(Problems *list, const StorageConfig *s, const char *code)
{
        const Problem p = make_problem(s, code);
        char id[ALARM_ID_SIZE];

        problem_format_alarm_id(&p, list->core->node, id);
        problem_undecided(list, id, NULL);
}

static void add_lookalike(Problems *list, const StorageConfig *s, const char *wwid, bool is_copy)
{
        Problem p = make_problem(s, is_copy ? "VG_COPY" : "VG_NAMESAKE");

        p.lun = wwid;
        if (is_copy) {
                p.remedy = problem_text(
                        list,
                        PUBLIC_MSG(
                                DO_REMOVE_COPY,
                                "map it to one node only, and restore from it with `pvesm lun-copy`; when the copy is "
                                "no longer needed here, run `pvesm lun remove %s --force`",
                                wwid),
                        wwid);
                problem_add(list, &p,
                            PUBLIC_MSG(VG_COPY,
                                       "LUN %s has a copy of volume group %s, such as a snapshot of the array: "
                                       "storaged does not use it, but LVM's own commands may",
                                       wwid, vg),
                            wwid, storage_get_volume_group(s));
        } else {
                p.remedy = PUBLIC_MSG(DO_GUARD_VG, "if it belongs to a guest, run `pvesm vg guard` on each node");
                problem_add(list, &p,
                            PUBLIC_MSG(VG_NAMESAKE,
                                       "LUN %s has another volume group called %s: storaged does not use it, but LVM's "
                                       "own commands may",
                                       wwid, vg),
                            wwid, storage_get_volume_group(s));
        }
}

static void check_lookalikes(Problems *list, const StorageConfig *s, const WatchedStorage *w)
{
        const Monitor *m = health_module_state(list->core)->monitor;
        json_object *row;

        if (!m->luns->inventory || json_get(m->luns->inventory, "stale")) {
                leave_undecided(list, s, "VG_COPY");
                leave_undecided(list, s, "VG_NAMESAKE");
        }
        for (size_t i = 0; (row = json_get_row(w->lookalikes, i)); i++)
                if (!namesake_is_unseen(m, row))
                        add_lookalike(list, s, json_get_string(row, "wwid"),
                                      str_eq(json_get_string(row, "kind"), "copy"));
}

/*
 * Reports that volumes of the storage are open on two nodes. The volumes are named only for the doctor, because other
 * callers may not be allowed to see all of them.
 */
static void check_open_twice(Problems *list, const StorageConfig *s, const WatchedStorage *w)
{
        Problem p = make_problem(s, "VOLUME_OPEN_TWICE");
        const char *node = list->core->node;
        json_object *row;

        if (!w->are_openers_known)
                leave_undecided(list, s, p.code);
        if (json_count_rows(w->open_twice) == 0)
                return;
        p.severity = SEVERITY_ERROR;
        if (list->use != PROBLEMS_EXAMINED) {
                p.remedy = problem_text(
                        list, PUBLIC_MSG(DO_ASK_DOCTOR, "`pvesm doctor` on node %s names the volumes", node), node);
                p.reason = problem_text(list,
                                        PUBLIC_MSG(OPEN_TWICE, "a volume is open on nodes '%s' and '%s'", node, other),
                                        node, json_get_string(json_get_row(w->open_twice, 0), "node"));
                p.alarm.text = problem_text(list, "storage '%s': %s; %s", s->id, p.reason, p.remedy);
                problem_add(list, &p, PUBLIC_MSG(BOTH_WRITE, "%s: if both write, they destroy its data", reason),
                            p.reason);
                return;
        }
        for (size_t i = 0; (row = json_get_row(w->open_twice, i)); i++) {
                p.object = json_get_string(row, "volume");
                p.remedy = problem_text(
                        list,
                        PUBLIC_MSG(DO_STOP_ONE,
                                   "unless its guest is being migrated, stop one of the two, then check the data; for "
                                   "a disk that is shared on purpose, run `pvesm shared-volume add %s`",
                                   volume),
                        p.object);
                problem_add(
                        list, &p,
                        PUBLIC_MSG(VOLUME_OPEN_TWICE,
                                   "volume '%s' is open on nodes '%s' and '%s': if both write, they destroy its data",
                                   volume, node, other),
                        p.object, node, json_get_string(row, "node"));
        }
}

void problems_of_group(Problems *list, const StorageConfig *s)
{
        const WatchedStorage *w = storage_watch_find(health_module_state(list->core)->monitor, s->id);

        if (!w || !storage_get_volume_group(s))
                return;
        check_lookalikes(list, s, w);
        check_open_twice(list, s, w);
}
