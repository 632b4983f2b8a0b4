/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The job that carries out an operation on a volume. Read volume_job_run() at the end first, and then admit(). The
 * table in volume-op.c says which of the steps an operation takes.
 *
 * The task belongs to the VolumeJob, and not to this job. So stopping the task cancels only a worker: every other step
 * is short, or waits with a timeout, and the records are always left complete.
 */
#include "core/volume/volume-job.h"

#include <assert.h>
#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/module.h"
#include "core/storage/stray-ask.h"
#include "core/volume/activation.h"
#include "wire/json-literal.h"

#define CHECKS_MAX 3 /* one image may hang for good */

static const StorageConfig *find_storage(const VolumeJob *v)
{
        return config_find(v->core->config, v->storage);
}

/* --- waiting, before any lock is taken */

/* A part of a larger task is limited by that task, unless it is given a limit. */
static int open_limit(Job *j, VolumeJob *v, struct storaged_error *err)
{
        const LimitSpec spec = { .operation = volume_op_has(v->op, OP_MERGES) ? "move" : "migration",
                                 .storages = { v->storage },
                                 .user = v->user,
                                 .requested = json_get_int(v->args, "bwlimit", LIMIT_UNSET) };

        if (!volume_op_has(v->op, OP_LIMITED) || (!v->task && spec.requested == LIMIT_UNSET))
                return 0;
        return job_limit_task(j, v->task, &spec, &v->limit, err);
}

/* Refuses to allocate space while another node may write to it through a device that is out of date. */
static int check_stray_devices(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        const bool makes_volume = volume_op_has(v->op, OP_GIVES_VOLUME) && volume_op_has(v->op, OP_USAGE);
        const bool allocates = makes_volume || volume_job_is(v, VOLUME_RESIZE) || volume_job_is(v, VOLUME_SNAPSHOT);

        if (!allocates || !stray_can_be_elsewhere(v->core, find_storage(v)))
                return 0;
        return job_stray_ask_nodes(j, v->storage, err);
}

/* A server dies unnoticed. Its status is cheap, and keeps this node from hanging with a lock that all nodes need. */
static bool needs_live_server(const VolumeJob *v)
{
        return storage_depends_on_server(find_storage(v)) && volume_op_has(v->op, OP_LOCKED) &&
               volume_op_get_scope(v->op) == LOCK_STORAGE;
}

/* Starts and changes wait through a stall. They do so before the lock is taken, so that other nodes don't wait, too. */
static int wait_for_storage(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        if (!v->is_patient || v->lock)
                return 0;
        if (!storage_may_be_stalled(v->core, v->storage) && !needs_live_server(v))
                return 0;
        return job_storage_await(j, v->storage, err);
}

/* --- deciding whether the operation may run */

int volume_check_guests(Job *j, VolumeJob *v, enum guest_check_time time, struct storaged_error *err)
{
        return MODULE_HOOK(check_in_use) ? MODULE_HOOK(check_in_use)(j, v, time, &v->guest_check, err) : 0;
}

/* Gives up the lock, and forgets what was found out under it. */
static void start_over(VolumeJob *v)
{
        v->lock = cluster_lock_release(v->lock);
        free(TAKE(v->records));
        if (v->guest_check)
                v->guest_check->free(v->guest_check);
        v->guest_check = NULL;
}

/* Returns 1 if the storage has stalled since that time. If it may be stalled now, this waits for its answer first. */
static int has_stalled_since(Job *j, const VolumeJob *v, uint64_t usec, struct storaged_error *err)
{
        if (storage_may_be_stalled(v->core, v->storage))
                TRY(job_storage_await(j, v->storage, err));
        return storage_has_stalled_since(v->core, v->storage, usec);
}

/*
 * Takes the lock, reads the records, and checks the guests. If that succeeds, the worker may begin. Only an operation
 * with OP_LEASED has yet to decide about its lease.
 */
static int admit(Job *j, VolumeJob *v, struct storaged_error *err)
{
        for (unsigned n_checks = 1;; n_checks++) {
                const bool may_check_again = !v->lock && n_checks < CHECKS_MAX; /* a caller's lock must be kept */
                const uint64_t begin_usec = now_usec();

                if (volume_op_has(v->op, OP_WRITES | OP_READS) || volume_job_is(v, VOLUME_REPAIR))
                        TRY(volume_check_guests(j, v, CHECK_BEFORE_LOCK, err));
                if (volume_op_has(v->op, OP_READS))
                        return volume_read_begin(j, v, err);
                if (volume_op_has(v->op, OP_LOCKED | OP_LEASED | OP_WRITES)) {
                        TRY(volume_take_lock(j, v, err));
                        TRY(volume_check_records(j, v, err));
                }
                TRY(volume_check_guests(j, v, CHECK_UNDER_LOCK, err));
                if (!volume_op_has(v->op, OP_WRITES))
                        return 0;
                /* The check leaves out the images on a storage that does not answer, so it is void after a stall. */
                if (!may_check_again || !TRY(has_stalled_since(j, v, begin_usec, err)))
                        return volume_change_begin(j, v, err);
                start_over(v);
                TRY(wait_for_storage(j, v, err));
        }
}

/* --- working */

static int set_attributes(Job *j, VolumeJob *v, struct storaged_error *err)
{
        if (json_get(v->args, "notes"))
                TRY(volume_worker_run(j, v, "set_notes", err));
        if (json_get(v->args, "protected"))
                TRY(volume_worker_run(j, v, "set_protected", err));
        free(TAKE(v->body)); /* the operation has no result */
        return 0;
}

/* Whether the operation's success may make records of the volume obsolete. */
static bool changes_records(const VolumeJob *v)
{
        return volume_op_has(v->op, OP_ENDS_VOLUME) || volume_job_is(v, VOLUME_ROLLBACK) ||
               volume_job_is(v, VOLUME_STEP_CHAIN);
}

/* Updates the volume's records after the worker has ended with `result`, which `err` describes. */
static int conclude(Job *j, VolumeJob *v, int result, struct storaged_error *err)
{
        if (result < 0 && v->core->is_stopping) /* the worker may still run; the next start settles what it leaves */
                return result;
        const bool has_open_record = v->hold || v->merge.is_noted;
        if (!has_open_record && (result < 0 || !changes_records(v)))
                return result;
        if (result < 0)
                v->failure = *err;
        const int r = volume_op_has(v->op, OP_READS) ? volume_read_end(j, v, err) : volume_change_end(j, v, err);
        if (v->failure.code == 0)
                return r;
        *err = v->failure;
        return err->code;
}

/* Sets *ret, or leaves the worker's answer in v->body. */
static int work(Job *j, VolumeJob *v, json_object **ret, struct storaged_error *err)
{
        if (volume_op_has(v->op, OP_LEASED))
                return activation_run(j, v, ret, err);
        if (volume_job_is(v, VOLUME_SET_ATTRIBUTES))
                return set_attributes(j, v, err);
        assert(!volume_op_has(v->op, OP_WRITES | OP_READS) || v->lock || v->hold);
        const int r = conclude(j, v, volume_worker_run(j, v, v->op->name, err), err);
        if (r < 0 && volume_job_is(v, VOLUME_ALLOC) && str_eq(err->param, "name"))
                (void) snprintf(err->param, sizeof(err->param), "%s", "filename"); /* the API's name for it */
        return r;
}

/* --- repeating an operation that has met a stall */

static bool is_change(const VolumeJob *v)
{
        return volume_op_has(v->op, OP_WRITES) && volume_op_has(v->op, OP_LOCKED);
}

/*
 * If one OSD of many hangs, only the calls that need it time out. Starts and changes of a volume then begin again, and
 * leave their locks to others meanwhile. A second alloc or clone could make a second volume, and a call that gives up
 * a name could hit the volume that has taken it since.
 */
static bool may_repeat(const VolumeJob *v)
{
        const StorageConfig *s = find_storage(v);

        if (volume_op_has(v->op, OP_ENDS_VOLUME) || (!is_change(v) && !volume_job_is(v, VOLUME_ACTIVATE)))
                return false;
        if (v->is_stopped || now_usec() >= v->repeat_until_usec || !storage_has_follow_ups(s))
                return false;
        return storage_get_status(v->core, s)->state != STORAGE_UNRESPONSIVE || storage_may_be_stalled(v->core, s->id);
}

/* `err` has the timeout. */
static int prepare_to_repeat(Job *j, VolumeJob *v, struct storaged_error *err)
{
        if (is_change(v))
                v->timeout = *err;
        *err = v->failure = (struct storaged_error) STORAGED_ERROR_INIT;
        v->merge = (Merge) { 0 };
        free(TAKE(v->body));
        start_over(v);
        TRY(job_sleep(j, USEC_PER_SEC, err));
        return job_storage_await(j, v->storage, err);
}

/* --- finishing */

/* Turns the worker's answer into the operation's result. A listing may be long, so it is passed on as text. */
static int take_answer(Job *j, const VolumeJob *v, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        if (!v->body)
                return 0;
        if (!v->task && !volume_op_has(v->op, OP_GIVES_VOLUME)) {
                strbuf_adds(job_get_text(j), v->body);
                return strbuf_error(job_get_text(j)) < 0 ? error_oom(err) : 0;
        }
        TRY(volume_worker_parse_answer(v, v->op->name, &answer, err));
        if (!volume_op_has(v->op, OP_GIVES_VOLUME)) {
                *ret = TAKE(answer);
        } else if (json_get_string(answer, "volume")) {
                AUTO(freep) char *volid = xasprintf("%s:%s", v->storage, json_get_string(answer, "volume"));

                *ret = json_string(volid);
        }
        return 0;
}

/* Writes the volume's new name or size into the configurations of its guests. */
static int update_guests(Job *j, VolumeJob *v, json_object *result, struct storaged_error *err)
{
        if (!v->guest_check || !v->guest_check->update_guests)
                return 0;
        v->lock = cluster_lock_release(v->lock); /* libvirt's hook may be waiting for it */
        return v->guest_check->update_guests(j, v->guest_check, result, err);
}

int volume_job_run(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        VolumeJob *v = request;

        TRY(volume_finish_removal(j, v, err));
        TRY(open_limit(j, v, err));
        TRY(check_stray_devices(j, v, err));
        TRY(wait_for_storage(j, v, err));
        for (;;) {
                TRY(admit(j, v, err));
                const int r = work(j, v, ret, err);
                if (r >= 0)
                        break;
                if (r != -ETIMEDOUT || !may_repeat(v))
                        return r;
                TRY(prepare_to_repeat(j, v, err));
        }
        TRY(volume_wipe(j, v, err));
        TRY(take_answer(j, v, ret, err));
        return update_guests(j, v, *ret, err);
}
