/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A move loses its node when that node leaves the cluster or reboots. So each node looks after such an event, and then
 * at intervals for as long as a volume is being moved.
 */
#include "modules/san/vg/vg-pvmove.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "core/storage/sharing.h"
#include "core/storage/storage.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/inventory.h"
#include "modules/san/module-state.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ALARM "pvmove-interrupted"
#define ACTION "pvmove-list"
#define MIRROR_PREFIX "pvmove" /* with a number, this names the device through which pvmove copies */
#define INTERVAL_USEC (5 * USEC_PER_SEC)
#define TIMEOUT_USEC (60 * USEC_PER_SEC)

static bool is_watched(const Core *c, const StorageConfig *s)
{
        return s && s->is_shared && s->type && type_find_action(s->type, ACTION) &&
               storage_config_is_usable_on(s, c->node);
}

static void list_watched(const Core *c, StrList *ret)
{
        for (size_t i = 0; c->config && i < c->config->n_storages; i++)
                if (is_watched(c, c->config->storages[i]))
                        strlist_append(ret, c->config->storages[i]->id);
}

/* Returns 1 if an online node has the move's mirror, and 0 if all of them have answered that they don't. */
static int is_running(Job *j, const char *vg, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        const StorageConfig on_all_nodes = { 0 }; /* pvmove may also run on a node that the storage does not list */
        int r = 0;

        alloc_check(sharing_list_nodes(job_get_core(j), &on_all_nodes, &nodes) >= 0);
        TRY(job_group_ask_active(j, vg, (const char *const *) nodes.items, &answers, err));
        for (const NodeAnswer *a = answers.items; a < answers.items + answers.n; a++) {
                if (!a->data)
                        r = error_quote(err, -EHOSTDOWN, &a->err, "%s", a->err.text);
                JSON_EACH (row, json_get(a->data, "active"))
                        if (str_skip(json_get_string(row, "lv") ?: "", MIRROR_PREFIX))
                                return 1;
        }
        return r;
}

/* Returns [{"lv"}] for the volumes that a move has locked. */
static int ask_moving(Job *j, const StorageConfig *s, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("action", ACTION), J_VALUE("params", json_empty_object()));
        const StorageCall call = { .op = "act", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC };
        AUTO_JSON *answer = NULL;

        TRY(job_storage(j, s, &call, &answer, err));
        *ret = json_object_get(json_get(answer, "moving"));
        return 0;
}

int job_vg_list_moving(Job *j, const char *storage, StrList *ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage);
        AUTO_JSON *moving = NULL;

        if (!is_watched(c, s) || storage_get_status(c, s)->state != STORAGE_ACTIVE)
                return 0;
        TRY(ask_moving(j, s, &moving, err));
        JSON_EACH (row, moving) {
                AUTO(freep) char *volid = xasprintf("%s:%s", storage, json_get_string(row, "lv"));

                strlist_append(ret, volid);
        }
        return 0;
}

/* Notes the volumes of an interrupted move on one storage. Returns 1 if it has to be examined again later. */
static int examine(Job *j, const char *id, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        AUTO(freep) char *vg = NULL;
        AUTO_JSON *moving = NULL;
        bool is_interrupted;

        if (!is_watched(c, s))
                return 0;
        if (storage_get_status(c, s)->state != STORAGE_ACTIVE)
                return 1;
        vg = xstrdup(storage_get_volume_group(s));
        TRY(ask_moving(j, s, &moving, err));
        is_interrupted = json_count_rows(moving) > 0 && TRY(is_running(j, vg, err)) == 0;
        JSON_SET(san_module_state(c)->interrupted_moves,
                 J_VALUE(id, is_interrupted ? json_object_get(moving) : json_array()));
        return json_count_rows(moving) > 0;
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

        (void) e;
        list_watched(c, &ids);
        if (ids.n > 0)
                background_task_schedule(c, &vg_pvmove_background_task, INTERVAL_USEC);
}

const BackgroundTask vg_pvmove_background_task = {
        .name = "find",
        .id = "interrupted pvmoves",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG | WAKE_ON_MEMBERS,
        .on_event = on_event,
        .run = examine_all,
        .retry_first_usec = INTERVAL_USEC,
        .retry_max_usec = 3 * INTERVAL_USEC,
        .failure = "can't look for %s",
};

/* Lists the guests of the volumes, and the volumes that have none. No node is asked, because the guests' may be lost.
 */
static void list_affected(Job *j, const char *storage, json_object *moving, StrList *ret)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };

        (void) job_inventory_of_configs(j, NULL, &guests, &ignored);
        (void) job_add_recorded_domains(j, &guests, &ignored);
        JSON_EACH (row, moving) {
                AUTO(freep) char *volid = xasprintf("%s:%s", storage, json_get_string(row, "lv"));
                const Guest *g = inventory_find_configured(&guests, volid, NULL);
                AUTO(freep) char *name = g ? xasprintf("guest %s", g->id) : xstrdup(volid);

                if (!strlist_has(ret, name))
                        strlist_append(ret, name);
        }
}

static void report(Problems *list, const char *storage, json_object *moving)
{
        Problem p = { "PVMOVE_INTERRUPTED", SEVERITY_ERROR, storage, .alarm = { .name = ALARM, .is_shared = true } };
        AUTO(strlist_deinit) StrList affected = STRLIST_INIT;
        AUTO(freep) char *names = NULL;
        const char *summary;

        list_affected(list->job, storage, moving, &affected);
        names = strlist_join(&affected, ", ");
        alloc_check(names != NULL);
        summary = problem_text(list, "no online node runs the pvmove on storage '%s' any more, which blocks: %s",
                               storage, names);
        p.remedy = "make sure that the node that ran it is off or has rebooted, then run `pvmove --abort`";
        p.alarm.text = problem_text(list, "%s; %s", summary, p.remedy);
        problem_add(list, &p, "%s", summary);
}

/* Only the command `doctor` waits for fresh answers. If that fails, the last ones are reported. */
void problems_of_pvmove(Problems *list)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = list->core;

        if (!san_module_state(c)->interrupted_moves)
                return;
        list_watched(c, &ids);
        VEC_EACH (id, &ids) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO_JSON *moving = NULL;

                if (list->use == PROBLEMS_EXAMINED && examine(list->job, *id, &ignored) != 0)
                        background_task_schedule(c, &vg_pvmove_background_task, INTERVAL_USEC);
                moving = json_object_get(json_get(san_module_state(c)->interrupted_moves, *id));
                if (!moving)
                        problem_undecided(list, ALARM, *id);
                if (json_count_rows(moving) > 0)
                        report(list, problem_text(list, "%s", *id), moving);
        }
}
