/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/command.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/sorted.h"
#include "base/try.h"
#include "core/config/options.h"
#include "core/job/task.h"
#include "core/nodes/node-call.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest-control/policy.h"
#include "modules/migration/parts.h"
#include "modules/migration/rules.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PAUSE_USEC (100 * USEC_PER_MSEC)

/* Validates the request, so that an invalid one is refused without creating a task. */
static int check_request(const Core *c, const MigrationRequest *request, struct storaged_error *err)
{
        TRY(migration_check_target(c, request->target, err));
        return migration_choose_route(request, NULL, &(MigrationRoute) { 0 }, err);
}

static int become_task(Job *j, const MigrationRequest *request, struct storaged_error *err)
{
        TRY(check_request(job_get_core(j), request, err));
        return job_become_task(j, &(TaskSpec) { .user = request->user ?: "root@pam" }, err);
}

/* --- migrating one guest */

static int migrate_one(Job *j, const MigrationRequest *request, struct storaged_error *err)
{
        const InventoryQuery q = { INVENTORY_VISIBLE, .name = request->guest, .is_one_domain = true };
        const GuestManager *manager = migration_get_manager();
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = job_inventory_here(j, &q, &guests, err);
        const Guest *g = inventory_find_named(&guests, request->guest);
        enum migration_outcome outcome;

        if (r >= 0 && g && g->owner == GUEST_LIBVIRT)
                r = manager->has(j, g->name, err);
        if (r <= 0) {
                if (r < 0)
                        return r;
                return job_migrate_guest(j, request, &outcome, err);
        }
        if (g->is_running && !request->is_online)
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = g->name),
                        MSG(CANNOT_MIGRATE_RUNNING_GUEST_ONLINE, "can't migrate the running guest %s without --online"),
                        g->name);
        if (request->type || request->network || request->has_bwlimit)
                job_log(j, "WARN: HA takes the type, network and bandwidth limit only from datacenter.cfg");
        job_log(j, "Requesting HA migration for VM %s to node %s", g->name, request->target);
        return manager->migrate(j, g->name, request->target, err);
}

int job_migration_run_one(Job *j, const MigrationRequest *request, struct storaged_error *err)
{
        job_rename(j, NULL, request->guest);
        TRY(become_task(j, request, err));
        return migrate_one(j, request, err);
}

/* --- migrating all guests of this node */

typedef struct Command {
        MigrationRequest request;
        Request *origin; /* owns the strings of `request` */
        unsigned max_workers;
        migration_permit_fn permit;
} Command;

/* The task for one of the guests. It may outlive the task that has started it. */
typedef struct Subtask {
        MigrationRequest request;
        Request *origin; /* a reference; it owns the strings of `request`, except for the guest */
        char *guest;
} Subtask;

static int compare_guests(const void *a, const void *b, void *policy)
{
        return policy_compare(policy, a, b);
}

static bool is_named(const StrList *sorted_names, const Guest *g)
{
        const char *const own[] = { g->id, g->name, g->uuid };

        for (size_t i = 0; i < ELEMENTSOF(own); i++)
                if (sorted_has(sorted_names, own[i]) && guest_has_name(g, own[i]))
                        return true;
        return false;
}

/*
 * Adds a row to `rows` for each guest to migrate. If the request lists no guests, all guests that the user may migrate
 * are chosen.
 */
static int choose_guests(Job *j, const Command *c, json_object *rows, struct storaged_error *err)
{
        const char *list = c->request.guest;
        const InventoryQuery q = { .depth = INVENTORY_ALL };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(policy_deinit) ResumePolicy policy = { 0 };
        int r;

        TRY(job_inventory_here(j, &q, &guests, err));
        TRY(job_read_policy(j, &policy, err));
        if (strlist_split(&names, list ?: "", ",; ") < 0)
                return error_oom(err);
        inventory_index_build(&guests);
        for (size_t i = 0; i < names.n; i++)
                if (!inventory_find_named(&guests, names.items[i]))
                        return error_set(err, -ENOENT,
                                         MSG(NODE_HAS_NO_GUEST, "node %s has no guest '%s': see 'pvesm guest list'"),
                                         job_get_core(j)->node, names.items[i]);
        inventory_index_drop(&guests);
        strlist_sort(&names);
        if (guests.guests.n > 0)
                qsort_r(guests.guests.items, guests.guests.n, sizeof(Guest), compare_guests, &policy);
        INVENTORY_EACH (g, &guests) {
                if (list && !is_named(&names, g))
                        continue;
                r = c->permit(job_get_core(j), c->request.user, g, list ? err : NULL);
                if (r < 0 && list)
                        return r;
                if (r >= 0)
                        JSON_SET(json_push_object(rows), J_STRING("guest", g->id));
        }
        return 0;
}

static void on_started(void *row, const Reply *reply, const struct storaged_error *err)
{
        JSON_SET(row, err ? J_STRING("error", err->text) : J_VALUE("upid", json_object_get(reply->data)));
}

static void subtask_free(void *data)
{
        Subtask *s = data;

        (void) request_unref(s->origin);
        free(s->guest);
        free(s);
}

static int run_subtask(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Subtask *s = data;

        (void) ret;
        return migrate_one(j, &s->request, err);
}

/* Starts the task for the row's guest. When this returns, the row has the task's UPID or an error. */
static void start_subtask(Core *core, const Command *c, json_object *row)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Subtask *s;

        if (check_request(core, &c->request, &err) < 0) {
                JSON_SET(row, J_STRING("error", err.text));
                return;
        }
        s = xcalloc(1, sizeof(*s));
        *s = (Subtask) { c->request, request_ref(c->origin), xstrdup(json_get_string(row, "guest")) };
        s->request.guest = s->guest;
        job_begin(core,
                  &(JobSpec) { .name = "qmigrate",
                               .id = s->guest,
                               .has_task = true,
                               .user = s->request.user,
                               .run = run_subtask,
                               .data = s,
                               .free_data = subtask_free },
                  on_started, row);
}

typedef struct Batch {
        json_object *rows;
        size_t n_started, n_ended, n_failed;
        VEC(json_object *) running; /* the rows of the migrations that are under way */
} Batch;

static void batch_deinit(Batch *b)
{
        json_object_put(b->rows);
        VEC_DEINIT(&b->running);
}

static int collect(Job *j, Batch *b, struct storaged_error *err)
{
        for (size_t i = b->running.n; i-- > 0;) {
                json_object *row = b->running.items[i];
                const NodeTask task = { job_get_core(j)->node, json_get_string(row, "upid") };
                AUTO(task_status_deinit) TaskStatus status = { .state = TASK_FAILED };

                if (task.upid)
                        TRY(job_task_status(j, &task, &status, err));
                if (status.state == TASK_RUNNING)
                        continue;
                if (status.state == TASK_FAILED)
                        JSON_SET(row, J_STRING("error", status.exit_status));
                b->n_failed += status.state == TASK_FAILED;
                job_log(j, "guest %s: %s", json_get_string(row, "guest"), json_get_string(row, "error") ?: "OK");
                job_progress(j, ++b->n_ended, json_count_rows(b->rows));
                VEC_REMOVE(&b->running, i);
        }
        return 0;
}

static int run_batch(Job *j, const Command *c, Batch *b, struct storaged_error *err)
{
        while (b->n_ended < json_count_rows(b->rows)) {
                while (b->n_started < json_count_rows(b->rows) && b->running.n < c->max_workers) {
                        json_object *row = json_get_row(b->rows, b->n_started++);

                        VEC_APPEND(&b->running, row);
                        job_log(j, "migrating guest %s", json_get_string(row, "guest"));
                        start_subtask(job_get_core(j), c, row);
                }
                TRY(job_sleep(j, PAUSE_USEC, err));
                TRY(collect(j, b, err));
        }
        return 0;
}

static void stop_batch(Job *j, const Batch *b)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        job_undo(j);
        for (size_t i = 0; i < 2 * b->running.n; i++) {
                const NodeTask task = { job_get_core(j)->node,
                                        json_get_string(b->running.items[i % b->running.n], "upid") };

                (void) (i < b->running.n ? job_task_stop : job_task_wait)(j, &task, &ignored);
        }
}

static int migrate_all(Job *j, Command *c, json_object **ret, struct storaged_error *err)
{
        AUTO(batch_deinit) Batch b = { .rows = json_array() };
        AUTO_JSON *options = NULL;
        int r = b.rows ? job_read_options(j, &options, err) : error_oom(err);

        if (c->max_workers == 0)
                c->max_workers = (unsigned) json_get_uint(options, "max_workers", 1) ?: 1;
        if (r >= 0)
                r = choose_guests(j, c, b.rows, err);
        if (r >= 0)
                r = run_batch(j, c, &b, err);
        if (r < 0) {
                stop_batch(j, &b);
                return r;
        }
        *ret = json_object_get(b.rows);
        if (b.n_failed > 0)
                return error_set(err, -EIO, MSG(GUESTS_NOT_MIGRATED, "%zu of %zu guests were not migrated"), b.n_failed,
                                 b.n_ended);
        return 0;
}

int job_migration_run_all(Job *j, Request *origin, const MigrationRequest *request, unsigned max_workers,
                          migration_permit_fn permit, json_object **ret, struct storaged_error *err)
{
        Command c = { *request, origin, max_workers, permit };

        TRY(become_task(j, request, err));
        return migrate_all(j, &c, ret, err);
}
