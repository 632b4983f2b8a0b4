/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A drain works in rounds: it plans for what is on the storage now, and tries each move once. It ends when a plan is
 * empty. So a resumed drain, a failed move and a volume that arrived late all take the same path.
 */
#include "base/fault.h"
#include "base/log.h"
#include "core/config/config.h"
#include "core/drain/parts.h"
#include "core/nodes/nodes.h"

#define ROUNDS_IN_VAIN 3 /* then it gives up, unless it waits for something that ends by itself */
#define PAUSE_MAX_SECONDS 15u

static void drain_free(void *data)
{
        Drain *d = data;

        (void) limit_free(d->limit);
        json_object_put(d->record);
        free(d);
}

static size_t count(json_object *plan, const char *list)
{
        return json_count_rows(json_get(plan, list));
}

/* The first item of that list whose `key` has the value, or NULL. */
static json_object *find(json_object *plan, const char *list, const char *key, const char *value)
{
        for (size_t i = 0; value && i < count(plan, list); i++)
                if (str_eq(json_get_string(json_get_row(json_get(plan, list), i), key), value))
                        return json_get_row(json_get(plan, list), i);
        return NULL;
}

static void log_blocked(const Job *j, json_object *plan)
{
        for (size_t i = 0; i < count(plan, "blocked"); i++) {
                json_object *item = json_get_row(json_get(plan, "blocked"), i);
                const char *volid = json_get_string(item, "volid");

                if (!volid)
                        volid = json_get(item, "guest") ? "all that a guest needs" : "the volumes";
                job_log(j, "can't move %s on node '%s': %s", volid, json_get_string(item, "node"),
                        json_get_string(item, "reason"));
                job_log(j, "  remedy: %s", json_get_string(item, "remedy"));
        }
}

/* --- the rounds */

/* A move keeps the old volume if it was interrupted, or if it is a template that still has clones. */
static void delete_old(Job *j, Drain *d, json_object *plan)
{
        for (size_t i = 0; i < count(plan, "old"); i++) {
                json_object *item = json_get_row(json_get(plan, "old"), i);
                const char *template = json_get_string(item, "template");
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (find(plan, "moves", "base", template) || find(plan, "blocked", "base", template) ||
                    find(plan, "old", "base", template))
                        continue;
                if (drain_delete_old(j, d, item, &why) < 0) {
                        d->failure = why;
                        job_log(j, "%s", why.text);
                        continue;
                }
                job_log(j, "deleted '%s', which has moved", json_get_string(item, "volid"));
                d->n_deleted++;
        }
}

/* Plans, unless *plan is set. 1: the drain is complete. */
static int run_round(Job *j, Drain *d, json_object **plan, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        bool is_done = s && s->is_disabled && drain_wants(d, "emptied");
        int r = node_check_quorum(job_get_core(j), NULL, err);

        d->failure.code = 0;
        if (r >= 0)
                r = drain_check_owner(j, d, err);
        if (r >= 0 && !*plan && !is_done)
                r = drain_plan(j, d, plan, err);
        if (r < 0)
                return r;
        if (count(*plan, "moves") + count(*plan, "blocked") + count(*plan, "old") == 0)
                return drain_finish(j, d, err) < 0 ? err->code : 1;
        r = drain_check_owner(j, d, err); /* planning may take long */
        if (r < 0)
                return r;
        delete_old(j, d, *plan);
        return drain_run_moves(j, d, json_get(*plan, "moves"), err);
}

/* Whether the round was held up by something that needs no decision of the administrator; `why` says what. */
static bool has_to_wait(const Core *c, json_object *plan, struct storaged_error *why)
{
        json_object *item = find(plan, "blocked", "code", "unreachable");

        if (node_check_quorum(c, NULL, why) < 0)
                return true;
        if (!item)
                item = find(plan, "blocked", "code", "moving");
        if (item)
                (void) error_set(why, -EAGAIN, "%s", json_get_string(item, "reason"));
        return item != NULL;
}

static int give_up(const Job *j, const Drain *d, json_object *plan, struct storaged_error *err)
{
        log_blocked(j, plan);
        if (d->failure.code < 0)
                return error_set(err, -EIO, "the drain of storage '%s' is incomplete: %s", d->storage, d->failure.text);
        return error_set(err, -EBUSY,
                         "storage '%s' is not empty: %zu volume(s) can't move; apply the remedies and drain it again",
                         d->storage, count(plan, "blocked"));
}

/* Takes `first`, the plan of the first round, which may be NULL. */
static int run_rounds(Job *j, Drain *d, json_object *first, struct storaged_error *err)
{
        unsigned n_vain = 0, n_waits = 0;

        for (;;) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO_JSON *plan = TAKE(first);
                unsigned before = d->n_moved + d->n_deleted;
                int r = run_round(j, d, &plan, err);

                if (r > 0 || r == -ECANCELED || r == -ESRCH)
                        return r;
                if (r < 0)
                        d->failure = *err;
                if (d->n_moved + d->n_deleted > before) {
                        n_vain = n_waits = 0;
                        continue;
                }
                if (has_to_wait(job_get_core(j), plan, &why)) {
                        if (n_waits == 0)
                                job_log(j, "waiting: %s", why.text);
                        n_waits += n_waits < PAUSE_MAX_SECONDS;
                        n_vain = 0;
                } else if (++n_vain == ROUNDS_IN_VAIN) {
                        return give_up(j, d, plan, err);
                }
                r = job_sleep(j, (n_vain + n_waits) * USEC_PER_SEC, err);
                if (r < 0)
                        return r;
        }
}

/* The record of a drain that failed or was stopped keeps new volumes off the storage, but is not resumed. */
static void record_stop(Job *j, const Drain *d, const struct storaged_error *reason)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_undo(j);
        if (json_add_string(d->record, "state", "stopped") < 0 ||
            json_add_string(d->record, "error", reason->code == -ECANCELED ? NULL : reason->text) < 0 ||
            drain_save(j, d, &why) < 0)
                job_log(j, "can't record that the drain has stopped: %s", why.text);
        job_log(j, "storage '%s' takes no new volumes until 'pvesm undrain %s'", d->storage, d->storage);
}

static int carry_out(Job *j, Drain *d, json_object *plan, json_object **ret, struct storaged_error *err)
{
        int r = run_rounds(j, d, json_object_get(plan), err);

        if (r < 0 && r != -ESRCH && !job_get_core(j)->is_stopping)
                record_stop(j, d, err);
        if (r < 0)
                return r;
        job_log(j, "storage '%s' is empty and disabled", d->storage);
        *ret = json_object_new_object();
        (void) json_add_uint(*ret, "moved", d->n_moved);
        return 0;
}

/* --- the jobs */

static int open_limit(Job *j, Drain *d, struct storaged_error *err)
{
        LimitSpec spec = { .operation = "move",
                           .storages = { d->storage },
                           .user = d->user,
                           .requested = json_get_int(d->record, "bwlimit", LIMIT_UNSET) };

        return job_limit(j, &spec, &d->limit, err);
}

/* A drain whose node does not answer may be taken over: it checks the record before each move. */
static bool is_running(Job *j, json_object *record)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *status = NULL;

        return record && drain_task_status(j, record, &status, &ignored) >= 0 &&
               str_eq(json_get_string(status, "status"), "running");
}

static int check_plan(const Job *j, const Drain *d, json_object *plan, struct storaged_error *err)
{
        log_blocked(j, plan);
        /* Once the drain has begun, they could not be told from those that it has to delete. */
        if (find(plan, "blocked", "code", "moved"))
                return error_set(err, -EBUSY,
                                 "storage '%s' has old volumes that earlier moves have kept: remove them first; "
                                 "nothing was changed",
                                 d->storage);
        if (count(plan, "blocked") > 0 && !drain_wants(d, "partial"))
                return error_set(err, -EBUSY,
                                 "storage '%s': %zu volume(s) can't move, so nothing was changed: apply the remedies, "
                                 "or use --partial to move the others",
                                 d->storage, count(plan, "blocked"));
        job_log(j, "%zu volume(s) to move", count(plan, "moves"));
        return 0;
}

static int begin_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *previous = NULL, *plan = NULL;
        Drain *d = data;
        int r = node_check_quorum(job_get_core(j), NULL, err);

        if (r >= 0)
                r = open_limit(j, d, err);
        if (r >= 0)
                r = drain_read(j, d->storage, &previous, err);
        if (r >= 0 && is_running(j, previous))
                return error_set(err, -EBUSY, "storage '%s' is already being drained by task %s", d->storage,
                                 json_get_string(previous, "upid"));
        d->is_begun = previous != NULL;
        if (r >= 0)
                r = drain_plan(j, d, &plan, err);
        if (r >= 0)
                r = check_plan(j, d, plan, err);
        if (r >= 0)
                r = drain_claim(j, d, json_get_string(previous, "upid"), err);
        if (r < 0)
                return r;
        (void) fault_point("drain.recorded");
        /* That it is empty only counts once the storage takes no new volumes. */
        return carry_out(j, d, count(plan, "moves") > 0 ? plan : NULL, ret, err);
}

static int resume_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Drain *d = data;
        AUTO_JSON *previous = json_object_get(json_get(d->record, "upid"));
        int r = open_limit(j, d, err);

        job_log(j, "resuming the drain of task %s", json_object_get_string(previous));
        while (r >= 0) { /* after a reboot there may be no quorum yet */
                r = drain_claim(j, d, json_object_get_string(previous), err);
                if (r >= 0)
                        return carry_out(j, d, NULL, ret, err);
                if (r != -ESRCH && r != -EBADMSG)
                        r = job_sleep(j, USEC_PER_SEC, err);
        }
        return r;
}

static int show_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        static const char *const options[] = { "to", "drop_snapshots", NULL }, *const keys[] = { "state", "node",
                                                                                                 "upid", "error",
                                                                                                 NULL };
        AUTO_JSON *record = NULL, *shown = NULL;
        Drain *d = data;
        int r = drain_read(j, d->storage, &record, err);
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        bool is_disabled = s && s->is_disabled;

        if (r < 0)
                return r;
        d->is_begun = record != NULL;
        if (!is_disabled && !json_get(d->record, "to") && json_copy_members(d->record, record, options) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        if (!json_get(d->record, "to"))
                shown = json_object_new_object();
        else if (drain_plan(j, d, &shown, err) < 0)
                return err->code;
        if (json_add_string(shown, "storage", d->storage) < 0 ||
            json_add_string(shown, "state", is_disabled ? "disabled" : "open") < 0 ||
            json_copy_members(shown, record, keys) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        *ret = TAKE(shown);
        return 0;
}

static int undo_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;
        const Drain *d = data;
        int r = node_check_quorum(job_get_core(j), NULL, err);

        (void) ret;
        if (r >= 0)
                r = drain_read(j, d->storage, &record, err);
        if (r < 0 && r != -EBADMSG)
                return r;
        if (record)
                drain_task_stop(j, record);
        return drain_reopen(j, d, err);
}

static void launch(Core *c, JobSpec *spec, json_object *request, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *storage = json_get_string(request, "storage");
        Drain *d = NULL;

        if (!config_find(c->config, storage))
                (void) error_set_param(&err, -ENOENT, "storage", "storage '%s' does not exist", storage);
        else if (!(d = calloc(1, sizeof(*d))))
                (void) error_set(&err, -ENOMEM, "out of memory");
        if (!d) {
                fn(userdata, NULL, &err);
                return;
        }
        *d = (Drain) { .record = json_object_get(request),
                       .storage = storage,
                       .user = json_get_string(request, "user"),
                       .failure = STORAGED_ERROR_INIT };
        spec->id = spec->storage = storage;
        spec->user = d->user;
        spec->data = d;
        spec->free_data = drain_free;
        job_begin(c, spec, fn, userdata);
}

void drain_show(Core *c, json_object *request, reply_fn fn, void *userdata)
{
        launch(c, &(JobSpec) { .name = "plan", .run = show_run }, request, fn, userdata);
}

void drain_begin(Core *c, json_object *request, reply_fn fn, void *userdata)
{
        launch(c, &(JobSpec) { .name = "drain", .has_task = true, .run = begin_run }, request, fn, userdata);
}

void drain_undo(Core *c, json_object *request, reply_fn fn, void *userdata)
{
        launch(c, &(JobSpec) { .name = "undrain", .run = undo_run }, request, fn, userdata);
}

static void log_failure(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err && err->code != -ECANCELED)
                log_warning("can't resume a drain: %s", err->text);
}

static int resume_all_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *records = json_object_new_array();
        Core *c = job_get_core(j);
        int r = drain_read_all(j, records, err);

        (void) data, (void) ret;
        for (size_t i = 0; i < json_count_rows(records); i++) {
                json_object *record = json_get_row(records, i);

                if (str_eq(json_get_string(record, "node"), c->node) &&
                    str_eq(json_get_string(record, "state"), "draining") && !is_running(j, record))
                        launch(c, &(JobSpec) { .name = "drain", .has_task = true, .run = resume_run }, record,
                               log_failure, NULL);
        }
        return r;
}

void drains_resume(Core *c)
{
        if (!c->is_late)
                job_begin(c, &(JobSpec) { .name = "resume", .id = "drains", .run = resume_all_run }, log_failure, NULL);
}
