/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activating and deactivating volumes (handover.c: migration; takeover.c: from a dead node). All of it runs under the
 * storage's lock. A node enters the lease before its plugin activates the volume, and leaves it after its plugin has
 * deactivated it. So a node that may have the volume active is always in the record, and a step that a crash
 * interrupted can be repeated. Records are read and written in a thread (core/job/aside.c); each such step names the
 * function that comes next. If a plugin has no activate_volume, the lease alone is the activation, once the volume is
 * known to exist. Snapshots are only read and have no lease.
 */
#include "core/volume/activation-parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/lock.h"
#include "core/config/traits.h"
#include "core/ha-store/fenceable.h"
#include "core/nodes/fenced.h"
#include "core/storage/group.h"
#include "core/volume/held.h"
#include "core/volume/shared-disk.h"
#include "core/volume/unleased.h"
#include "host/guest-process.h"
#include "wire/json.h"

Activation *activation_free(Activation *a)
{
        if (!a)
                return NULL;
        free(a->volid);
        free(a->lease_path);
        free(a->ticket_path);
        free(a->mark_path);
        mark_deinit(&a->mark);
        json_object_put(a->given);
        json_object_put(a->fenced);
        fence_deinit(&a->fence);
        strlist_deinit(&a->siblings);
        free(a);
        return NULL;
}

const char *activation_here(const Activation *a)
{
        return a->job->core->node;
}

uint64_t activation_wall_s(void)
{
        return clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
}

/* --- the records of a volume */

static int records_name(Core *c, const char *storage, const char *volname, bool is_shared, Activation *a,
                        struct storaged_error *err)
{
        int r = str_printf(&a->volid, "%s:%s", storage, volname);

        if (r >= 0)
                r = lease_path(&c->paths, storage, volname, !is_shared, &a->lease_path);
        if (r >= 0)
                r = mark_path(&c->paths, a->volid, !is_shared, &a->mark_path);
        if (r >= 0 && is_shared)
                r = ticket_path(&c->paths, a->volid, &a->ticket_path);
        return r < 0 ? error_set(err, r, "out of memory") : 0;
}

/* ticket NULL: the storage is not shared. */
static int load_lease_and_ticket(const char *lease, const char *ticket, const char *volid, Lease *l, Ticket *t,
                                 struct storaged_error *err)
{
        int r = ticket ? ticket_load(ticket, volid, t, err) : 0;

        return r < 0 ? r : lease_load_for(lease, ticket ? t->volume : volid, t->generation, l, err);
}

static int records_load(Activation *a, struct storaged_error *err)
{
        int r = load_lease_and_ticket(a->lease_path, a->ticket_path, a->volid, &a->lease, &a->ticket, err);

        if (r >= 0)
                r = mark_load(a->mark_path, &a->mark, err);
        if (r >= 0 && !str_eq(a->volid, a->lease.volume)) {
                char *alias = strdup(a->lease.volume);

                if (!alias)
                        return error_set(err, -ENOMEM, "out of memory");
                free(a->volid);
                a->volid = alias;
        }
        a->before = a->lease;
        return r;
}

static int check_mark(const Activation *a, enum mark_purpose purpose, struct storaged_error *err)
{
        return a->job->is_move ? 0 : mark_check(&a->mark, &a->lease, activation_here(a), purpose, err);
}

static int activation_new(VolumeJob *j, Activation **ret, struct storaged_error *err)
{
        const StorageConfig *s = config_find(j->core->config, j->storage);
        Activation *a = calloc(1, sizeof(*a));
        int r;

        if (!a)
                return error_set(err, -ENOMEM, "out of memory");
        a->job = j;
        a->given = json_object_get(j->args);
        a->is_forced = json_get_bool(a->given, "force", false);
        a->takes_lun = j->op == &volume_ops[VOLUME_ACTIVATE] && storage_has_whole_luns(s);
        r = records_name(j->core, j->storage, j->volname, s && s->is_shared, a, err);
        if (r >= 0 && group_list_siblings(j->core, s, &a->siblings) < 0)
                r = error_set(err, -ENOMEM, "out of memory");
        if (r < 0) {
                (void) activation_free(a);
                return r;
        }
        *ret = a;
        return 0;
}

/* --- in a thread */

static int check_sibling(const Paths *p, const Activation *a, const char *storage, struct storaged_error *err)
{
        AUTO(freep) Lease *lease = calloc(1, sizeof(*lease));
        AUTO(freep) char *volid = NULL;
        AUTO(freep) char *path = NULL;
        int r;

        if (!lease || str_printf(&volid, "%s:%s", storage, a->job->volname) < 0 ||
            lease_path(p, storage, a->job->volname, false, &path) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = lease_load(path, volid, lease, err);
        return r < 0 || !lease_is_held(lease) || lease_holds(lease, activation_here(a)) ? r : lease_refuse(lease, err);
}

static void load_run(Aside *work)
{
        Activation *a = work->userdata;

        a->result = records_load(a, &a->failure);
        for (size_t i = 0; i < a->siblings.n && a->sibling_refusal.code == 0; i++)
                (void) check_sibling(&work->core->paths, a, a->siblings.items[i], &a->sibling_refusal);
        if (a->takes_lun && a->ticket_path)
                (void) held_check_lun(work->core, a->volid, &a->sibling_refusal);
        if (a->result >= 0 && a->ticket_path)
                a->result = shared_disk_get(&work->core->paths, a->volid, &a->failure);
        a->is_shared_disk = a->ticket_path && a->result > 0;
        /* If this fails, no node counts as fenced: takeovers wait, and the storages still refuse a fenced node. */
        if (a->result >= 0 && a->ticket_path && a->job->op == &volume_ops[VOLUME_ACTIVATE])
                (void) fenced_load(&work->core->paths, &a->fenced, NULL);
        if (a->result >= 0 && a->ticket_path && a->is_forced)
                takeover_load(&work->core->paths, a);
}

/* If the lock expired while the process was stopped, nothing may be written. The thread checks last. */
static int check_lock(Activation *a)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = cluster_lock_check_fence(&a->fence, &why);

        return r < 0 ? error_set(&a->failure, r, "volume '%s': %s", a->volid, why.text) : 0;
}

static void lease_run(Aside *work)
{
        Activation *a = work->userdata;

        a->result = check_lock(a);
        if (a->result >= 0)
                a->result = lease_store(a->lease_path, &a->lease, activation_here(a), &a->fence, &a->failure);
}

static void ticket_run(Aside *work)
{
        Activation *a = work->userdata;

        a->result = check_lock(a);
        if (a->result >= 0)
                a->result = ticket_store(a->ticket_path, &a->ticket, &a->fence, &a->failure);
}

static void shared_disk_run(Aside *work)
{
        Activation *a = work->userdata;

        a->result = check_lock(a);
        if (a->result >= 0)
                a->result = shared_disk_set(&work->core->paths, a->volid, a->is_shared_disk, &a->fence, &a->failure);
}

/* `next` checks the result itself. */
static void work_done(Aside *work)
{
        Activation *a = work->userdata;

        a->next(a);
}

static void work_done_well(Aside *work)
{
        Activation *a = work->userdata;
        struct storaged_error err;

        if (a->result >= 0) {
                a->next(a);
                return;
        }
        err = a->failure; /* the end of the job frees `a` */
        activation_fail(a, &err);
}

static void work_begin(Activation *a, void (*run)(Aside *work), void (*done)(Aside *work), activation_fn next)
{
        a->failure = (struct storaged_error) STORAGED_ERROR_INIT;
        a->next = next;
        a->work = (Aside) { .run = run, .done = done, .userdata = a };
        aside_begin(a->job->core, &a->work);
}

static void store_begin(Activation *a, void (*run)(Aside *work), void (*done)(Aside *work), activation_fn next)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        a->result = cluster_lock_prove(a->job->lock, &a->fence, &why);
        if (a->result >= 0) {
                work_begin(a, run, done, next);
                return;
        }
        a->next = next;
        a->work.userdata = a;
        (void) error_set(&a->failure, a->result, "volume '%s': %s", a->volid, why.text);
        done(&a->work);
}

void activation_store_lease(Activation *a, activation_fn next)
{
        store_begin(a, lease_run, work_done_well, next);
}

void activation_store_ticket(Activation *a, enum ticket_state state, activation_fn next)
{
        a->ticket.state = state;
        store_begin(a, ticket_run, work_done_well, next);
}

void activation_store_shared_disk(Activation *a, bool is_shared, activation_fn next)
{
        a->is_shared_disk = is_shared;
        store_begin(a, shared_disk_run, work_done_well, next);
}

static void touch_run(Aside *work)
{
        Activation *a = work->userdata;

        ticket_touch(a->ticket_path);
}

void activation_touch_ticket(Activation *a, activation_fn next)
{
        work_begin(a, touch_run, work_done, next);
}

void activation_fail(Activation *a, const struct storaged_error *err)
{
        volume_job_end(a->job, NULL, err);
}

/* --- the plugin's part */

/* Only after a refusal is it certain that nothing was activated; after a timeout or a crash it may have been. */
static bool is_refusal(int code)
{
        return code == -ENOENT || code == -EINVAL || code == -EOPNOTSUPP || code == -EBUSY || code == -EPERM ||
               code == -EACCES;
}

static void refused(Activation *a)
{
        struct storaged_error err = a->refusal;

        if (a->result < 0)
                log_error("%s", a->failure.text);
        activation_fail(a, &err);
}

/* The plugin refused: undoes the entry in the lease, and answers with the refusal. */
static void undo_entry(Activation *a, const struct storaged_error *refusal)
{
        bool is_entered = lease_holds(&a->lease, activation_here(a)) &&
                          (a->is_taken_over || !lease_holds(&a->before, activation_here(a)));

        a->refusal = *refusal;
        a->result = 0;
        if (!is_entered) {
                refused(a);
                return;
        }
        if (a->is_taken_over)
                log_warning(
                        "volume '%s': its storage refuses to activate it here; the lease goes back to node '%s': %s",
                        a->volid, a->before.node, refusal->text);
        a->lease = a->before;
        store_begin(a, lease_run, work_done, refused);
}

/* Notes in the lease what client of the storage this node is, in case another node has to fence it. True: it changed.
 */
static bool take_client(Activation *a, const char *body, size_t len)
{
        AUTO_JSON *reply = NULL;
        json_object *client;

        if (len == 0 || !lease_holds(&a->lease, activation_here(a)) || json_parse(body, len, &reply) < 0)
                return false;
        client = json_get(reply, "client");
        return json_object_is_type(client, json_type_object) &&
               lease_set_client(&a->lease, activation_here(a), json_text(client));
}

static void on_withdrawn(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        Activation *a = ((VolumeJob *) userdata)->activation;
        struct storaged_error failure = a->refusal;

        (void) body, (void) len;
        if (err)
                activation_fail(a, &failure);
        else
                undo_entry(a, &failure);
}

/* The plugin may have activated it in part. A new lease is given up once the volume is certain to be inactive. */
static void withdraw(Activation *a, const struct storaged_error *failure)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        VolumeJob *j = a->job;
        const StorageConfig *s = config_find(j->core->config, j->storage);
        bool is_new = j->op == &volume_ops[VOLUME_ACTIVATE] && !lease_is_held(&a->before) && lease_is_held(&a->lease);

        a->refusal = *failure;
        json_object_object_del(j->args, "mode");
        if (is_new && s && s->type && !type_has_op(s->type, SCHEMA_OP_ACTIVATE_VOLUME))
                undo_entry(a, failure);
        else if (!is_new || volume_job_submit_as(j, VOLUME_DEACTIVATE, on_withdrawn, &ignored) < 0)
                activation_fail(a, failure);
}

static void on_plugin(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        VolumeJob *j = userdata;
        Activation *a = j->activation;

        if (err && is_refusal(err->code))
                undo_entry(a, err);
        else if (err)
                withdraw(a, err);
        else if (take_client(a, body, len))
                activation_store_lease(a, a->then);
        else
                a->then(a);
}

static void call_plugin(Activation *a)
{
        const char *mode = a->mode;
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *args = json_object_new_object();
        VolumeJob *j = a->job;
        const StorageConfig *s = core_find_usable(j->core, j->storage, &err);
        bool is_native = s && type_has_op(s->type, mode ? SCHEMA_OP_ACTIVATE_VOLUME : SCHEMA_OP_DEACTIVATE_VOLUME);
        const char *op = !mode ? "deactivate_volume" : is_native ? "activate_volume" : "stat";
        int r = s ? 0 : err.code;

        if (s && !is_native && (!mode || !type_has_op(s->type, SCHEMA_OP_STAT))) {
                a->then(a);
                return;
        }
        if (r >= 0 && (json_add_string(args, "volume", j->volname) < 0 ||
                       json_add_string(args, "snapshot", json_get_string(a->given, "snapshot")) < 0 ||
                       (mode && json_add_string(args, "mode", mode) < 0)))
                r = error_set(&err, -ENOMEM, "out of memory");
        if (r >= 0) {
                json_object_put(j->args);
                j->args = TAKE(args);
                r = volume_job_submit(j, op, on_plugin, &err);
        }
        if (r < 0)
                undo_entry(a, &err);
}

static void on_guard_told(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) reply;
        if (err)
                undo_entry(userdata, err);
        else
                call_plugin(userdata);
}

void activation_call_plugin(Activation *a, const char *mode, activation_fn then)
{
        a->mode = mode;
        a->then = then;
        if (mode && a->ticket_path && lease_holds(&a->lease, activation_here(a)) && fenceable_needs_check(a->job->core))
                fenceable_check(a->job->core, a->job->storage, on_guard_told, a);
        else
                call_plugin(a);
}

void activation_finish(Activation *a)
{
        volume_job_end(a->job, NULL, NULL);
}

/* --- activate */

/* This node is in the record. */
static void entered(Activation *a)
{
        bool is_shared = lease_is_shared(&a->lease) ||
                         (a->ticket.state == TICKET_PREPARED && ticket_is_for(&a->ticket, &a->lease));

        activation_call_plugin(a, is_shared ? "shared" : "exclusive", activation_finish);
}

/* True: the lease has changed. A process that has ended already needs no protection. */
static bool note_process(Activation *a)
{
        uint32_t pid = (uint32_t) json_get_uint(a->given, "pid", 0);
        AUTO(freep) char *started = NULL;

        return pid > 0 && guest_process_get_start((pid_t) pid, &started) >= 0 &&
               lease_set_process(&a->lease, activation_here(a), pid, started);
}

/* This node holds the lease already. */
static void enter_again(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        /* A guest must not start on a volume that the recovery is about to deactivate. */
        if (json_get(a->given, "reclaim") &&
            ticket_next(&a->ticket, &a->lease, activation_here(a), NULL, 0) == TICKET_LEAVE) {
                (void) lease_refuse(&a->lease, &err);
                activation_fail(a, &err);
        } else if (note_process(a)) {
                activation_store_lease(a, entered);
        } else {
                entered(a);
        }
}

static int enter(Activation *a, const char *mode, struct storaged_error *err)
{
        int r;

        if (!lease_is_held(&a->lease)) {
                if (str_eq(mode, "shared"))
                        return error_set_param(err, -EINVAL, "mode",
                                               "volume '%s' can only be shared under a migration ticket: run `pvesm "
                                               "migrate prepare` on the node that holds it",
                                               a->volid);
                lease_take(&a->lease, a->volid, activation_here(a), clock_usec(CLOCK_REALTIME));
                return 0;
        }
        r = ticket_admit(&a->ticket, &a->lease, activation_here(a), activation_wall_s(), err);
        if (r < 0)
                return r;
        if (str_eq(mode, "exclusive"))
                return error_set_param(err, -EBUSY, "mode",
                                       "volume '%s' is being migrated from node '%s': it can only be "
                                       "shared until the migration is committed",
                                       a->volid, a->ticket.source);
        r = lease_join(&a->lease, activation_here(a));
        return r < 0 ? lease_refuse(&a->lease, err) : 0;
}

static void store_entry(Activation *a)
{
        (void) note_process(a);
        activation_store_lease(a, entered);
}

static void on_others_asked(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) reply;
        if (err)
                activation_fail(userdata, err);
        else
                store_entry(userdata);
}

static void on_others_asked_again(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) reply;
        if (err)
                activation_fail(userdata, err);
        else
                enter_again(userdata);
}

/* A lease outlives its guest and a reboot, and meanwhile someone may have started the guest elsewhere by hand. */
static bool must_ask_others_again(const Activation *a)
{
        const Core *c = a->job->core;

        return !lease_is_shared(&a->lease) && a->ticket.state == TICKET_NONE &&
               unleased_can_be_active(c, config_find(c->config, a->job->storage));
}

static bool must_ask_others(const Activation *a)
{
        const Core *c = a->job->core;

        return !lease_is_held(&a->before) && unleased_can_be_active(c, config_find(c->config, a->job->storage));
}

static void activate(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *mode = json_get_string(a->given, "mode");
        bool is_mine = lease_holds(&a->lease, activation_here(a)), is_forced = a->is_forced;
        bool is_snapshot = json_get(a->given, "snapshot") != NULL, is_reader = str_eq(mode, "read-only");

        if (fenced_has(a->fenced, activation_here(a))) {
                (void) error_set(
                        &err, -EBUSY,
                        "can't activate volume '%s': node '%s' is fenced; reboot it, then run `pvesm unfence %s` "
                        "on another node",
                        a->volid, activation_here(a), activation_here(a));
                activation_fail(a, &err);
        } else if (is_snapshot) {
                activation_call_plugin(a, "read-only", activation_finish);
        } else if (a->sibling_refusal.code < 0 && !lease_is_held(&a->lease)) {
                err = a->sibling_refusal;
                activation_fail(a, &err);
        } else if (a->lease.is_split && !is_forced) {
                (void) lease_refuse(&a->lease, &err);
                activation_fail(a, &err);
        } else if (is_reader && is_mine) {
                entered(a); /* it stays a writer: as a reader it would admit another writer */
        } else if (is_reader) {
                if (lease_is_held(&a->lease) && lease_refuse(&a->lease, &err) < 0)
                        activation_fail(a, &err);
                else
                        activation_call_plugin(a, "read-only", activation_finish);
        } else if (check_mark(a, is_forced ? MARK_TO_TAKE_OVER : MARK_TO_USE, &err) < 0) {
                activation_fail(a, &err);
        } else if (a->is_shared_disk) {
                activation_call_plugin(a, "shared", activation_finish);
        } else if (is_forced && lease_is_held(&a->lease) && (!is_mine || lease_is_shared(&a->lease))) {
                takeover_begin(a);
        } else if (is_mine && must_ask_others_again(a)) {
                unleased_check(a->job, a->fenced, true, on_others_asked_again, a);
        } else if (is_mine) {
                enter_again(a);
        } else if (enter(a, mode, &err) < 0) {
                activation_fail(a, &err);
        } else if (must_ask_others(a)) {
                unleased_check(a->job, a->fenced, is_forced, on_others_asked, a);
        } else {
                store_entry(a);
        }
}

/* --- deactivate */

static void leave_and_finish(Activation *a)
{
        if (lease_leave(&a->lease, activation_here(a)))
                activation_store_lease(a, activation_finish);
        else
                activation_finish(a);
}

static void deactivate(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (json_get(a->given, "snapshot")) {
                activation_call_plugin(a, NULL, activation_finish);
        } else if (lease_holds(&a->lease, activation_here(a)) && ticket_is_for(&a->ticket, &a->lease)) {
                (void) error_set_param(&err, -EBUSY, "volume",
                                       "volume '%s' is being migrated from node '%s' to '%s' "
                                       "(%s): commit or abort the migration first",
                                       a->volid, a->ticket.source, a->ticket.target,
                                       ticket_state_to_string(a->ticket.state));
                activation_fail(a, &err);
        } else if (json_get(a->given, "only_lease")) {
                leave_and_finish(a);
        } else {
                activation_call_plugin(a, NULL, leave_and_finish);
        }
}

/* --- holders */

static void answer_holders(Activation *a, json_object *more)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *rows = json_object_new_array();
        size_t n = json_object_is_type(more, json_type_array) ? json_object_array_length(more) : 0;
        int r = rows ? 0 : -ENOMEM;

        if (r >= 0 && lease_is_held(&a->lease))
                r = lease_add_holder(rows, &a->lease, a->lease.node);
        if (r >= 0 && lease_is_shared(&a->lease))
                r = lease_add_holder(rows, &a->lease, a->lease.partner);
        for (size_t i = 0; i < n && r >= 0; i++)
                r = json_object_array_add(rows, json_object_get(json_object_array_get_idx(more, i)));
        if (r < 0)
                (void) error_set(&err, -ENOMEM, "out of memory");
        volume_job_end(a->job, rows, r < 0 ? &err : NULL);
}

static void on_holders(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        struct storaged_error failure = STORAGED_ERROR_INIT;
        VolumeJob *j = userdata;
        AUTO_JSON *rows = NULL;

        if (err) {
                activation_fail(j->activation, err);
        } else if (json_parse(body, len, &rows) < 0) {
                (void) error_set(&failure, -EPROTO, "storage '%s': its worker's answer to 'holders' can't be read",
                                 j->storage);
                activation_fail(j->activation, &failure);
        } else {
                answer_holders(j->activation, rows);
        }
}

static void holders(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(a->job->core, a->job->storage, &err);

        if (s && !type_has_op(s->type, SCHEMA_OP_HOLDERS))
                answer_holders(a, NULL);
        else if (!s || volume_job_submit(a->job, "holders", on_holders, &err) < 0)
                activation_fail(a, &err);
}

/* --- the start */

static void loaded(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const VolumeOp *op = a->job->op;

        if (op == &volume_ops[VOLUME_ACTIVATE])
                activate(a);
        else if (op == &volume_ops[VOLUME_DEACTIVATE])
                deactivate(a);
        else if (op == &volume_ops[VOLUME_HOLDERS])
                holders(a);
        else if (str_eq(json_get_string(a->given, "step"), "prepare") && check_mark(a, MARK_TO_USE, &err) < 0)
                activation_fail(a, &err);
        else
                handover_begin(a);
}

/* The holder of a linked clone first completes its own records, so that 0.2.0 finds them under both ids. */
static void sync_lease(Activation *a)
{
        if (a->lease.is_unsynced && !a->lease.is_split && a->job->lock && lease_holds(&a->lease, activation_here(a)))
                activation_store_lease(a, loaded);
        else
                loaded(a);
}

void activation_begin(VolumeJob *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (activation_new(j, &j->activation, &err) < 0 ||
            (j->activation->takes_lun && group_check_lun_is_free(j->core, j->activation->volid, &err) < 0))
                volume_job_end(j, NULL, &err);
        else
                work_begin(j->activation, load_run, work_done_well, sync_lease);
}

/* The lease was only checked: frees the temporary state, and the job continues. */
static void lease_done(Activation *a)
{
        void (*seen)(VolumeJob *j) = a->seen;
        VolumeJob *j = a->job;

        j->activation = activation_free(a);
        seen(j);
}

static void check_writer(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = 0;

        if (a->lease.is_split || (lease_is_held(&a->lease) && !lease_holds(&a->lease, activation_here(a))))
                r = lease_refuse(&a->lease, &err);
        else if (a->sibling_refusal.code < 0)
                r = error_set(&err, a->sibling_refusal.code, "%s", a->sibling_refusal.text);
        else if (!lease_is_held(&a->lease) && volume_op_has(a->job->op, OP_LIVE))
                r = error_set_param(&err, -EBUSY, "volume", "volume '%s' is not active on node '%s': activate it first",
                                    a->volid, activation_here(a));
        else if (ticket_is_for(&a->ticket, &a->lease))
                r = error_set_param(&err, -EBUSY, "volume", "volume '%s' is being migrated from node '%s' to '%s'",
                                    a->volid, a->ticket.source, a->ticket.target);
        else
                r = check_mark(a, MARK_TO_CHANGE, &err);
        a->job->merge.is_leased = volume_op_has(a->job->op, OP_MERGES) && lease_is_held(&a->lease) &&
                                  !lease_is_shared(&a->lease) && !a->is_shared_disk;
        a->job->merge.generation = a->lease.generation;
        if (r < 0)
                activation_fail(a, &err);
        else
                lease_done(a);
}

static void with_lease(VolumeJob *j, activation_fn fn, void (*then)(VolumeJob *j))
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (activation_new(j, &j->activation, &err) < 0) {
                volume_job_end(j, NULL, &err);
                return;
        }
        j->activation->seen = then;
        work_begin(j->activation, load_run, work_done_well, fn);
}

void activation_check_writer(VolumeJob *j, void (*then)(VolumeJob *j))
{
        with_lease(j, check_writer, then);
}

static void borrow(Activation *a)
{
        if (lease_is_held(&a->lease) || a->is_shared_disk) {
                lease_done(a);
                return;
        }
        lease_take(&a->lease, a->volid, activation_here(a), clock_usec(CLOCK_REALTIME));
        a->job->merge.is_leased = a->job->merge.is_borrowed = true;
        a->job->merge.generation = a->lease.generation;
        activation_store_lease(a, lease_done);
}

void activation_borrow(VolumeJob *j, void (*then)(VolumeJob *j))
{
        with_lease(j, borrow, then);
}

static void give_back(Activation *a)
{
        if (a->lease.generation == a->job->merge.generation && lease_leave(&a->lease, activation_here(a)))
                activation_store_lease(a, lease_done);
        else
                lease_done(a);
}

void activation_give_back(VolumeJob *j, void (*then)(VolumeJob *j))
{
        with_lease(j, give_back, then);
}

static void forgotten(Activation *a)
{
        if (a->result < 0)
                log_warning("%s", a->failure.text);
        lease_done(a);
}

static void unmark_run(Aside *work)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Activation *a = work->userdata;

        load_run(work);
        if (a->mark.state != MARK_NONE && fs_unlink(a->mark_path) < 0)
                log_warning("can't remove %s", a->mark_path);
        if (a->is_shared_disk && shared_disk_set(&work->core->paths, a->volid, false, FENCE_NONE, &why) < 0)
                log_warning("%s", why.text);
}

static void forget(Activation *a)
{
        if (a->result >= 0 && lease_leave(&a->lease, activation_here(a)))
                store_begin(a, lease_run, work_done, forgotten);
        else
                forgotten(a);
}

void activation_forget(VolumeJob *j, void (*then)(VolumeJob *j))
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (activation_new(j, &j->activation, &err) < 0) {
                log_warning("%s", err.text);
                then(j);
                return;
        }
        j->activation->seen = then;
        work_begin(j->activation, unmark_run, work_done, forget);
}

int volume_records_load(const Paths *p, const char *volid, VolumeRecords *ret, struct storaged_error *err)
{
        AUTO(freep) char *lease = NULL, *ticket = NULL;
        char storage[STORAGE_ID_MAX];
        const char *volname = NULL;
        int r = strlen(volid) < sizeof(ret->volid) ? volid_split(volid, storage, &volname, err) : -ENAMETOOLONG;

        if (r >= 0)
                r = lease_path(p, storage, volname, false, &lease);
        if (r >= 0)
                r = ticket_path(p, volid, &ticket);
        if (r >= 0)
                r = load_lease_and_ticket(lease, ticket, volid, &ret->lease, &ret->ticket, err);
        if (r >= 0)
                (void) snprintf(ret->volid, sizeof(ret->volid), "%s", volid);
        return r;
}

enum ticket_step activation_look(Core *c, const VolumeRecords *records)
{
        return ticket_next(&records->ticket, &records->lease, c->node, NULL, 0);
}
