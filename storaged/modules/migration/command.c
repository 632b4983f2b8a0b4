/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/command.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/options.h"
#include "core/job/task.h"
#include "core/nodes/node-call.h"
#include "modules/guest/policy.h"
#include "modules/migration/parts.h"
#include "modules/migration/rules.h"
#include "wire/json-rows.h"

#define PAUSE_USEC (100 * USEC_PER_MSEC)

typedef struct Command {
        MigrationRequest request; /* its texts are in `texts` */
        StrList texts;
        unsigned max_workers;
        migration_permit_fn permit;
} Command;

static void command_free(void *data)
{
        Command *c = data;

        if (c)
                strlist_deinit(&c->texts);
        free(c);
}

static Command *command_new(const MigrationRequest *request, unsigned max_workers, migration_permit_fn permit)
{
        Command *c = calloc(1, sizeof(*c));

        if (!c)
                return NULL;
        *c = (Command) { .request = *request, .max_workers = max_workers, .permit = permit };
        const char **texts[] = { &c->request.guest, &c->request.target, &c->request.type, &c->request.network,
                                 &c->request.user };
        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                if (!*texts[i])
                        continue;
                if (strlist_adds(&c->texts, *texts[i]) < 0) {
                        command_free(c);
                        return NULL;
                }
                *texts[i] = c->texts.items[c->texts.n - 1];
        }
        return c;
}

/* Validates the request and starts its task. An invalid request is refused without creating a task. */
static void start(Core *c, JobSpec spec, const MigrationRequest *request, unsigned max_workers,
                  migration_permit_fn permit, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = migration_check_target(c, request->target, &err);

        if (r == 0)
                r = migration_choose_route(request, NULL, &(MigrationRoute) { 0 }, &err);
        spec.has_task = true;
        spec.user = request->user;
        spec.free_data = command_free;
        if (r >= 0 && !(spec.data = command_new(request, max_workers, permit)))
                r = error_oom(&err);
        if (r < 0)
                fn(userdata, NULL, &err);
        else
                job_begin(c, &spec, fn, userdata);
}

/* --- migrating one guest */

static int migrate_one(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const InventoryQuery q = { .depth = INVENTORY_VISIBLE };
        const MigrationRequest *request = &((Command *) data)->request;
        const GuestManager *manager = migration_get_manager();
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = job_inventory_here(j, &q, &guests, err);
        const Guest *g = inventory_find_named(&guests, request->guest);
        enum migration_outcome outcome;

        (void) ret;
        if (r >= 0 && g && g->owner == GUEST_LIBVIRT)
                r = manager->has(j, g->name, err);
        if (r <= 0) {
                if (r < 0)
                        return r;
                return job_migrate_guest(j, request, &outcome, err);
        }
        if (g->is_running && !request->is_online)
                return error_set(
                        err, -EBUSY,
                        MSG(CANNOT_MIGRATE_RUNNING_GUEST_ONLINE, "can't migrate the running guest %s without --online"),
                        g->name);
        if (request->type || request->network || request->has_bwlimit)
                job_log(j, "WARN: HA takes the type, network and bandwidth limit only from datacenter.cfg");
        job_log(j, "Requesting HA migration for VM %s to node %s", g->name, request->target);
        return manager->migrate(j, g->name, request->target, err);
}

void migration_start(Core *c, const MigrationRequest *request, reply_fn fn, void *userdata)
{
        start(c, (JobSpec) { .name = "qmigrate", .id = request->guest, .run = migrate_one }, request, 0, NULL, fn,
              userdata);
}

/* --- migrating all guests of this node */

static int compare_guests(const void *a, const void *b, void *policy)
{
        return policy_compare(policy, a, b);
}

static bool is_named(const StrList *names, const Guest *g)
{
        for (size_t i = 0; i < names->n; i++)
                if (guest_has_name(g, names->items[i]))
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
        for (size_t i = 0; i < names.n; i++)
                if (!inventory_find_named(&guests, names.items[i]))
                        return error_set(err, -ENOENT,
                                         MSG(NODE_HAS_NO_GUEST, "node %s has no guest '%s': see 'pvesm guest list'"),
                                         job_get_core(j)->node, names.items[i]);
        if (guests.guests.n > 0)
                qsort_r(guests.guests.items, guests.guests.n, sizeof(Guest), compare_guests, &policy);
        INVENTORY_EACH (g, &guests) {
                if (list && !is_named(&names, g))
                        continue;
                r = c->permit(job_get_core(j), c->request.user, g, list ? err : NULL);
                if (r < 0 && list)
                        return r;
                if (r >= 0 && json_add_string(json_push_object(rows), "guest", g->id) < 0)
                        return error_oom(err);
        }
        return 0;
}

static void on_started(void *row, const Reply *reply, const struct storaged_error *err)
{
        (void) (err ? json_add_string(row, "error", err->text) : json_add(row, "upid", json_object_get(reply->data)));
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
                if (status.state == TASK_FAILED && json_add_string(row, "error", status.exit_status) < 0)
                        return error_oom(err);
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
                        MigrationRequest one = c->request;

                        VEC_APPEND(&b->running, row);
                        one.guest = json_get_string(row, "guest");
                        job_log(j, "migrating guest %s", one.guest);
                        migration_start(job_get_core(j), &one, on_started, row);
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

static int migrate_all(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(batch_deinit) Batch b = { .rows = json_object_new_array() };
        AUTO_JSON *options = NULL;
        Command *c = data;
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

void migration_start_all(Core *c, const MigrationRequest *request, unsigned max_workers, migration_permit_fn permit,
                         reply_fn fn, void *userdata)
{
        start(c, (JobSpec) { .name = "migrateall", .id = "", .run = migrate_all }, request, max_workers, permit, fn,
              userdata);
}
