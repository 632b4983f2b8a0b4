/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * With saferemove, a removed volume is zeroed before its space is given to another guest; with on-volume-remove, it is
 * discarded. That can take as long as writing a whole disk, so it is done without the storage's lock: the plugin's
 * `free` only takes the name away, under the lock; then the action `wipe` clears what this node has removed and returns
 * its names; then the action `reap` frees the space, under the lock again. After a crash in between there are hidden
 * volumes that still take space; wipe-leftovers.c or the next removal on this node finishes them.
 *
 * Proxmox VE, whose requests have `reclaim`, waits only for a limited time, and its own code wipes in the background.
 * So its request ends after the first step, and wipe-leftovers.c does the other two.
 *
 * Likewise, the action `purge` of RBD deletes the data of a removed volume without the lock. For Proxmox VE it is a
 * task of its own.
 */
#include "core/volume/volume-job.h"

#include "base/clock.h"
#include "base/log.h"
#include "cluster/lock.h"
#include "core/config/traits.h"
#include "core/job/task.h"
#include "core/storage/action.h"
#include "core/volume/wipe-leftovers.h"
#include "wire/json.h"

/* `key` may be NULL. */
static int run(VolumeJob *j, const char *action, const char *key, const char *value, uint64_t timeout_usec,
               worker_done_fn done, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        json_object *params = json_object_new_object();
        const StorageConfig *s = core_find_usable(j->core, j->storage, err);
        StorageCall call = { .op = "act",
                             .fd = -1,
                             .timeout_usec = timeout_usec,
                             .done = done,
                             .progress = volume_job_on_progress,
                             .ask = volume_job_on_ask,
                             .userdata = j };
        int r = key ? json_add_string(params, key, value) : 0;

        if (r >= 0)
                r = json_add(args, "params", params);
        if (r >= 0)
                r = json_add_string(args, "action", action);
        if (r < 0)
                return error_set(err, r, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), action);
        if (!s)
                return err->code;
        call.args = args;
        return oneshot_run(j->core, s->type, s, &call, &j->oneshot, err);
}

static void on_reaped(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        VolumeJob *j = userdata;

        (void) body;
        (void) len;
        j->oneshot = NULL;
        volume_job_end(j, NULL, err);
}

static void reap(VolumeJob *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (run(j, "reap", "volumes", json_get_string(j->args, "wiped"), WIPE_REAP_TIMEOUT_USEC, on_reaped, &err) < 0)
                volume_job_end(j, NULL, &err);
}

static int lock_again(Job *job, void *request, json_object **ret, struct storaged_error *err)
{
        VolumeJob *j = request;

        (void) ret;
        return job_lock_volume(job, j->storage, LOCK_STORAGE, LOCK_WAIT_LONG_USEC, &j->lock, err);
}

/* body: the names as a JSON string, separated by commas. */
static void on_wiped(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        VolumeJob *j = userdata;
        struct storaged_error failure = STORAGED_ERROR_INIT;
        AUTO_JSON *names = NULL;
        int r;

        j->oneshot = NULL;
        if (err) {
                volume_job_end(j, NULL, err);
                return;
        }
        r = json_parse(body, len, &names);
        if (r >= 0 && json_object_is_type(names, json_type_string) && json_object_get_string_len(names) == 0) {
                volume_job_end(j, NULL, NULL); /* another removal does it */
                return;
        }
        if (r >= 0)
                r = json_add(j->args, "wiped", TAKE(names));
        if (r >= 0) {
                volume_job_step(j, lock_again, reap);
                return;
        }
        (void) error_set(&failure, -EPROTO,
                         "storage '%s': " MSG(WORKER_ANSWER_CANNOT_READ, "its worker's answer to '%s' can't be read"),
                         j->storage, "wipe");
        volume_job_end(j, NULL, &failure);
}

static bool removes_data(const VolumeJob *j)
{
        const char *step = json_get_string(j->args, "step");

        return j->op == &volume_ops[VOLUME_FREE] || j->op == &volume_ops[VOLUME_DELETE_SNAPSHOT] ||
               j->op == &volume_ops[VOLUME_RECLAIM] ||
               (j->op == &volume_ops[VOLUME_STEP_CHAIN] && (str_eq(step, "drop") || str_eq(step, "purge")));
}

void volume_wipe_note_failure(const VolumeJob *j, const struct storaged_error *err)
{
        /* A cancelled wipe is not resumed at once, but a cancelled creation is cleaned up. */
        const bool may_leave_space = removes_data(j) ? err->code != -ECANCELED : volume_op_has(j->op, OP_USAGE);

        if (may_leave_space && wipe_may_have_leftovers(config_find(j->core->config, j->storage)))
                wipe_leftovers_soon(j->core);
}

static void purge(VolumeJob *j);

/* The volume is gone already, so a purge that has met a stall can safely begin again. */
static void on_purged(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        VolumeJob *j = userdata;

        if (!err || err->code != -ETIMEDOUT || j->is_stopped || now_usec() >= j->repeat_until_usec) {
                on_reaped(j, body, len, err);
                return;
        }
        j->oneshot = NULL;
        purge(j);
}

static void purge(VolumeJob *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (run(j, "purge", "volume", j->volname, 0, on_purged, &err) < 0)
                volume_job_end(j, NULL, &err);
}

static void on_purge_begun(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err) /* the storage's health reports what is left */
                log_warning("%s", err->text);
}

static void purge_in_background(const VolumeJob *j, const StorageConfig *s)
{
        const struct storaged_pair volume = { "volume", j->volname };

        action_run(j->core, &(ActionCall) { s->type_name, "purge", j->storage, &volume, .n_args = 1 }, on_purge_begun,
                   NULL);
}

bool volume_wipe_begin(VolumeJob *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(j->core->config, j->storage);
        const char *verb = s && str_eq(storage_config_get(s, "saferemove"), "1") ? "zeroing" : "discarding";
        bool purges = j->op == &volume_ops[VOLUME_FREE] && storage_has_follow_ups(s);

        if (!purges && (!removes_data(j) || !wipe_is_wanted(s)))
                return false;
        if (json_get_bool(j->args, "reclaim", false)) {
                if (purges)
                        purge_in_background(j, s);
                else
                        wipe_leftovers_soon(j->core);
                return false;
        }
        storage_touch(j->core, j->storage);
        j->lock = cluster_lock_release(j->lock);
        if (purges) {
                purge(j);
                return true;
        }
        if (j->task && j->op == &volume_ops[VOLUME_FREE])
                task_log(j->task, "%s:%s is removed; %s its data", j->storage, j->volname, verb);
        else if (j->task)
                task_log(j->task, "%s:%s: %s the freed space", j->storage, j->volname, verb);
        if (run(j, "wipe", NULL, NULL, 0, on_wiped, &err) < 0)
                volume_job_end(j, NULL, &err);
        return true;
}
