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
#include "base/try.h"
#include "cluster/lock.h"
#include "core/config/traits.h"
#include "core/job/task.h"
#include "core/storage/action.h"
#include "core/volume/wipe-leftovers.h"
#include "wire/json-literal.h"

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

/* The volume is gone already, so a purge that has met a stall can safely begin again. */
static int purge(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r;

        do
                r = volume_worker_act(j, v, "purge", JSON_OBJECT(J_STRING("volume", v->volname)), 0, err);
        while (r == -ETIMEDOUT && !v->is_stopped && now_usec() < v->repeat_until_usec);
        return r;
}

static int wipe_and_reap(Job *j, VolumeJob *v, const char *verb, struct storaged_error *err)
{
        AUTO_JSON *names = NULL; /* a string, separated by commas */

        if (v->task && volume_job_is(v, VOLUME_FREE))
                task_log(v->task, "%s is removed; %s its data", v->volid, verb);
        else if (v->task)
                task_log(v->task, "%s: %s the freed space", v->volid, verb);
        TRY(volume_worker_act(j, v, "wipe", json_empty_object(), 0, err));
        TRY(volume_worker_parse_answer(v, "wipe", &names, err));
        if (str_eq(json_object_get_string(names), "")) /* another removal does it */
                return 0;
        TRY(job_lock_volume(j, v->storage, LOCK_STORAGE, LOCK_WAIT_LONG_USEC, &v->lock, err));
        return volume_worker_act(j, v, "reap", JSON_OBJECT(J_STRING("volumes", json_object_get_string(names))),
                                 WIPE_REAP_TIMEOUT_USEC, err);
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

int volume_wipe(Job *j, VolumeJob *v, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        const char *verb = s && str_eq(storage_config_get(s, "saferemove"), "1") ? "zeroing" : "discarding";
        const bool purges = volume_job_is(v, VOLUME_FREE) && storage_has_follow_ups(s);

        if (!purges && (!removes_data(v) || !wipe_is_wanted(s)))
                return 0;
        if (json_get_bool(v->args, "reclaim", false)) {
                if (purges)
                        purge_in_background(v, s);
                else
                        wipe_leftovers_soon(v->core);
                return 0;
        }
        storage_touch(v->core, v->storage);
        v->lock = cluster_lock_release(v->lock);
        TRY(purges ? purge(j, v, err) : wipe_and_reap(j, v, verb, err));
        free(TAKE(v->body));
        return 0;
}
