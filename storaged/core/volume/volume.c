/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The beginning and the end of an operation on a volume. volume_call() checks the request and opens its task. A plain
 * question, such as a list or a path, then goes straight to the worker. Every other operation is one job: volume-job.c.
 */
#include "core/module.h"
#include "core/volume/volume-job.h"

#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/log.h"
#include "cluster/lock.h"
#include "core/config/traits.h"
#include "core/job/background-task.h"
#include "core/job/task.h"
#include "core/nodes/nodes.h"
#include "core/storage/storage-aliases.h"
#include "core/nodes/stream.h"
#include "core/config/guest-files.h"
#include "wire/json.h"
#include "wire/volname.h"

/* --- the end of a job */

void volume_job_free(VolumeJob *j)
{
        if (j->handle)
                *j->handle = NULL;
        (void) sd_event_source_disable_unref(j->delay);
        (void) sd_event_source_disable_unref(j->yield);
        (void) cluster_lock_release(j->lock);
        call_lock_deinit(&j->moment);
        volume_merge_end(j);
        (void) op_lock_free(j->hold);
        free(j->records);
        if (j->guest_check)
                j->guest_check->free(j->guest_check);
        if (j->op == &volume_ops[VOLUME_UPLOAD] && j->args && json_get_string(j->args, "path"))
                (void) unlink(json_get_string(j->args, "path")); /* the spooled file, whatever the result */
        json_object_put(j->args);
        closep(&j->stream_fd);
        free(j->body);
        free(j->storage);
        free(j->volname);
        free(j->volid);
        free(j->user);
        free(j);
}

static void job_answer(VolumeJob *j, const Reply *reply, const struct storaged_error *err)
{
        reply_fn fn = j->fn;

        j->fn = NULL;
        if (j->handle)
                *TAKE(j->handle) = NULL;
        if (fn)
                fn(j->userdata, err ? NULL : reply, err);
}

/* `result`: the id of a new volume, if the operation makes one. */
static void job_report(const VolumeJob *j, json_object *result)
{
        bool has_new = volume_op_has(j->op, OP_GIVES_VOLUME) && result;

        if (!(volume_op_has(j->op, OP_LOCKED) || volume_op_has(j->op, OP_USAGE)))
                return;
        if (volume_op_has(j->op, OP_DRY_RUN))
                return;
        if (!has_new || volume_op_has(j->op, OP_ENDS_VOLUME))
                background_tasks_notify(j->core,
                                        &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = j->storage,
                                                             .action = j->op->name, .volname = j->volname,
                                                             .snapshot = json_get_string(j->args, "snapshot") });
        if (has_new)
                background_tasks_notify(
                        j->core,
                        &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = j->storage, .action = j->op->name,
                                             .is_new = !volume_op_has(j->op, OP_WRITES),
                                             .volname = json_object_get_string(result) + strlen(j->storage) + 1 });
}

void volume_job_end(VolumeJob *j, const Reply *reply, const struct storaged_error *err)
{
        json_object *result = reply && !err ? reply->data : NULL;
        struct storaged_error both = STORAGED_ERROR_INIT;

        /* The first attempt may have taken effect after all, and be the reason why this one fails. */
        if (err && err->code != -ETIMEDOUT && err->code != -ECANCELED && j->timeout.code < 0) {
                (void) error_set(&both, -ETIMEDOUT, "%s; %s", j->timeout.text, err->text);
                err = &both;
        }
        if (volume_op_has(j->op, OP_USAGE))
                storage_touch(j->core, j->storage);
        if (!err)
                job_report(j, result);
        else
                volume_wipe_note_failure(j, err);
        j->lock = cluster_lock_release(j->lock); /* before the answer: the caller may continue at once */
        call_lock_deinit(&j->moment);
        j->hold = op_lock_free(j->hold);
        j->limit = limit_free(j->limit);
        if (j->task) {
                if (!err)
                        task_set_result(j->task, result);
                task_finish(j->task, err);
        }
        job_answer(j, reply, err);
        volume_job_free(j);
}

static void on_job_ended(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        VolumeJob *j = userdata;

        if (j->worker_wait) /* storaged is stopping: see volume-worker.c */
                j->job_error = *err;
        else
                volume_job_end(j, reply, err);
}

/* A listing may be long: it is passed on as text. */
static void on_question_answered(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        volume_job_end(userdata, &(Reply) { .raw = body, .raw_len = len }, err);
}

/* --- the task */

static void answer_with_upid(VolumeJob *j)
{
        AUTO_JSON *upid = json_object_new_string(task_get_upid(j->task));
        Reply reply = { .data = upid };

        job_answer(j, &reply, NULL);
}

static int on_delay_over(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        answer_with_upid(userdata);
        return 0;
}

/* An allocation is a task only if it zeroes. */
static const char *get_task_type(const VolumeJob *j)
{
        return j->op == &volume_ops[VOLUME_ALLOC] && j->zeroes ? "alloc" : j->op->task;
}

/* Unless the caller waits for the result, the answer is the task's UPID. */
static int job_open_task(VolumeJob *j, struct storaged_error *err)
{
        uint64_t delay_s = json_get_uint(j->args, "delay", 0);
        int r;

        r = task_new(j->core->tasks, get_task_type(j), j->volname[0] ? j->volname : j->storage, j->user, &j->task, err);
        if (r < 0)
                return r;
        task_set_storage(j->task, j->storage, j->volname);
        if (!volume_job_can_stop(j))
                task_set_unstoppable(j->task);
        task_on_cancel(j->task, volume_job_cancel, j);
        if (j->is_sync)
                return 0;
        if (delay_s == 0 || sd_event_add_time_relative(j->core->event, &j->delay, CLOCK_MONOTONIC,
                                                       delay_s * USEC_PER_SEC, 0, on_delay_over, j) < 0)
                answer_with_upid(j);
        return 0;
}

/* --- arguments of some operations */

/* The format is that of the file name, the caller, the storage or the type, in this order. As in Proxmox VE. */
static int alloc_format(const StorageConfig *s, const char *filename, const char *wish, const char **ret,
                        struct storaged_error *err)
{
        const char *dot = filename ? strrchr(filename, '.') : NULL, *configured = storage_config_get(s, "format");
        uint32_t by_name = dot ? format_from_string(dot + 1) : 0, format;

        if (by_name && wish && by_name != format_from_string(wish))
                return error_set_param(err, -EINVAL, "format",
                                       MSG(FORMAT_NOT_MATCH_FILE_NAME, "format '%s' does not match the file name '%s'"),
                                       wish, filename);
        if (!by_name && storage_has_raw_by_name(s) && filename && *filename && !wish)
                by_name = STORAGED_FORMAT_RAW;
        if (by_name)
                format = by_name;
        else if (wish || configured)
                format = format_from_string(wish ?: configured);
        else
                format = storage_get_default_format(s);
        if (!(format & s->type->formats))
                return error_set_param(err, -EINVAL, "format",
                                       MSG(STORAGE_TYPE_NO_FORMAT, "storage '%s' of type '%s' has no format '%s'"),
                                       s->id, s->type_name,
                                       wish  ? wish
                                       : dot ? dot + 1
                                             : "");
        *ret = format_to_string(format);
        return 0;
}

static int prepare_alloc(VolumeJob *j, const StorageConfig *s, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        const char *filename = json_get_string(j->args, "filename"), *format = NULL;
        uint64_t bytes = json_get_uint(j->args, "size", 0), delay_s = json_get_uint(j->args, "delay", 0);
        const bool is_filled_next = json_get_bool(j->args, "filled-next", false);
        int r;

        r = alloc_format(s, filename, json_get_string(j->args, "format"), &format, err);
        if (r < 0)
                return r;
        if (bytes == 0 && !str_eq(format, "subvol"))
                return error_set_param(err, -EINVAL, "size",
                                       MSG(VOLUME_FORMAT_CANNOT_SIZE, "a volume of format '%s' can't have size 0"),
                                       format);
        r = json_add_int(args, "vmid", json_get_int(j->args, "vmid", 0));
        if (r >= 0 && filename && *filename)
                r = json_add_string(args, "name", filename);
        if (r >= 0)
                r = json_add_string(args, "format", format);
        if (r >= 0)
                r = json_add_uint(args, "size", bytes);
        if (r >= 0 && json_get_bool(j->args, "mostly-empty", false))
                r = json_add(args, "mostly-empty", json_object_new_boolean(true));
        if (r >= 0 && json_get(j->args, "cluster-max"))
                r = json_add_uint(args, "cluster-max", json_get_uint(j->args, "cluster-max", 0));
        if (r >= 0 && is_filled_next)
                r = json_add_bool01(args, "filled-next", true);
        if (r >= 0 && delay_s > 0)
                r = json_add_uint(args, "delay", delay_s);
        if (r < 0)
                return error_set(err, r, "alloc: " MSG(OUT_OF_MEMORY, "out of memory"));
        j->zeroes = storage_zeroes_new_space(s) && str_eq(format, "raw") && !is_filled_next;
        j->is_sync = delay_s == 0; /* Proxmox VE's API answers with the volume's id */
        json_object_put(j->args);
        j->args = TAKE(args);
        return 0;
}

/* Images of containers are listed as 'rootdir'. Which guests are containers is known from their configurations. */
static int prepare_list(VolumeJob *j, struct storaged_error *err)
{
        Core *c = j->core;
        AUTO(freep) uint32_t *vmids = NULL;
        AUTO_JSON *array = NULL;
        size_t n = 0;
        int r = guard_is_slow() ? -ETIMEDOUT : guests_container_vmids(&c->paths, GUESTS_GLANCE, &vmids, &n);

        if (r == -ETIMEDOUT || r == -ENOTCONN) { /* an old answer is better than none */
                r = 0;
        } else if (r >= 0) {
                free(c->containers);
                c->containers = TAKE(vmids);
                c->n_containers = n;
        }
        if (r < 0)
                return error_set(
                        err, r,
                        "list: " MSG(CANNOT_READ_GUESTS_CONTAINERS, "can't read which guests are containers: %s"),
                        fs_strerror(r));
        if (c->n_containers == 0)
                return 0;
        array = json_object_new_array();
        for (size_t i = 0; i < c->n_containers && r >= 0; i++)
                r = json_object_array_add(array, json_object_new_int64(c->containers[i]));
        if (r >= 0)
                r = json_add(j->args, "ct_vmids", TAKE(array));
        return r < 0 ? error_set(err, r, "list: " MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

/* --- the beginning */

int volume_parse_leased(const StorageConfig *s, const char *volname, struct storaged_volname *ret,
                        struct storaged_error *err)
{
        bool is_loose = !storage_has_files(s) || str_skip(volname, VOLNAME_LOOSE);

        return is_loose && !storage_has_trait(s, STORAGED_TRAIT_LOOSE_FILES)
                       ? volname_parse(s->type->naming, volname, ret, err)
                       : volname_parse_leased(s->type->naming, volname, ret, err);
}

bool volume_is_lease_only(const Core *c, const char *volid)
{
        struct storaged_volname name;
        char id[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s = volid_split(volid, id, &volname, NULL) < 0 ? NULL : config_find(c->config, id);

        return s && s->type && volume_parse_leased(s, volname, &name, NULL) == VOLNAME_E_LEASE_ONLY;
}

static int volume_check_name(VolumeJob *j, const StorageConfig *s, struct storaged_error *err)
{
        struct storaged_volname name;
        int r;

        if (!volume_op_has(j->op, OP_VOLUME))
                return 0;
        if (!j->volname[0])
                return error_set_param(err, -EINVAL, "volume", MSG(NO_VOLUME_GIVEN, "no volume was given"));
        r = volume_op_has(j->op, OP_LEASED) || j->access.is_move
                    ? volume_parse_leased(s, j->volname, &name, err)
                    : volname_parse(s->type->naming, j->volname, &name, err);
        j->is_lease_only = r == VOLNAME_E_LEASE_ONLY;
        if (j->is_lease_only && j->access.is_move && json_add_bool01(j->args, "any-name", true) < 0)
                return error_oom(err);
        if (r < 0)
                (void) snprintf(err->param, sizeof(err->param), "%s", "volume");
        j->is_disk = r >= 0 && !name.is_base && (name.content & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR));
        if (r >= 0 && j->op == &volume_ops[VOLUME_RESIZE])
                j->zeroes = storage_zeroes_new_space(s) && str_eq(name.format, "raw");
        return r;
}

int volume_check_snapshot_name(const char *name, struct storaged_error *err)
{
        if (name && snapshot_name_is_valid(name))
                return 0;
        return error_set_param(err, -EINVAL, "snapname",
                               MSG(INVALID_SNAPSHOT_NAME_CURRENT,
                                   "invalid snapshot name '%s': use 2 to 40 letters, digits, - or _, "
                                   "beginning with a letter; 'current' is reserved"),
                               name ? name : "");
}

static int job_check(VolumeJob *j, const VolumeCall *call, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(j->core, j->storage, err);
        int r;

        if (!s && volume_op_has(j->op, OP_PURE)) {
                s = config_find(j->core->config, j->storage);
                if (!s || !s->type || !s->type->has_plugin || s->broken)
                        return err->code;
        }
        if (!s)
                return err->code;
        r = volume_check_name(j, s, err);
        if (r < 0)
                return r;
        if (j->op->schema_op >= 0 && !type_has_op(s->type, (unsigned) j->op->schema_op))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGE_TYPE_NOT_SUPPORT, "storage '%s': type '%s' does not support '%s'"), s->id,
                                 s->type_name, j->op->name);
        r = call->op == VOLUME_SNAPSHOT ? volume_check_snapshot_name(json_get_string(j->args, "snapshot"), err) : 0;
        if (r >= 0 && (volume_op_has(j->op, OP_LOCKED) || volume_op_has(j->op, OP_USAGE)))
                r = node_check_quorum(j->core, s, err);
        if (r >= 0 && s->is_shared && volume_op_has(j->op, OP_DATA) && !volume_op_has(j->op, OP_READS))
                r = node_check_name(j->core, err);
        if (r >= 0 && volume_op_has(j->op, OP_GIVES_VOLUME) && !volume_op_has(j->op, OP_WRITES))
                r = MODULES_CHECK(check_new_volume, j->core, j->storage, err);
        if (r < 0)
                return r;
        if (call->op == VOLUME_ALLOC)
                return prepare_alloc(j, s, err);
        if (call->op == VOLUME_LIST)
                return prepare_list(j, err);
        if (volume_op_has(j->op, OP_READS)) {
                bool is_constant = !j->is_disk || json_get(j->args, "snapshot");

                if (op_lock_new(j->core, j->volid, is_constant ? OP_LOCK_READ_CONSTANT : OP_LOCK_READ, j->op->name,
                                &j->hold) < 0)
                        return error_oom(err);
        }
        return 0;
}

/* For a stream from or to another node, node://NODE/TOKEN: the worker gets one end of a socket pair. */
static int job_open_stream(VolumeJob *j, const VolumeCall *call, struct storaged_error *err)
{
        const char *url = json_get_string(j->args, call->op == VOLUME_EXPORT ? "to" : "from");
        const char *node = url ? str_skip(url, "node://") : NULL, *slash = node ? strchr(node, '/') : NULL;
        AUTO(freep) char *name = NULL;
        AUTO(closep) int ours = -EBADF;
        int r;

        if ((call->op != VOLUME_EXPORT && call->op != VOLUME_IMPORT && call->op != VOLUME_IMPORT_DIFFERENCE) || !slash)
                return 0;
        name = strndup(node, (size_t) (slash - node));
        r = name ? stream_pair(&j->stream_fd, &ours) : -ENOMEM;
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_STREAM, "can't create a stream: %s"), strerror(-r));
        if (call->op == VOLUME_EXPORT)
                r = stream_send(j->core, name, slash + 1, ours, err);
        else if ((r = stream_offer(j->core, slash + 1, ours)) < 0)
                (void) error_set(err, r, MSG(CANNOT_RECEIVE_STREAM, "can't receive a stream: %s"), strerror(-r));
        if (r >= 0)
                (void) TAKE_FD(ours);
        return r;
}

const char *volume_get_storage(Core *c, const VolumeCall *call)
{
        return volume_op_has(&volume_ops[call->op], OP_LEASED) && call->op != VOLUME_ACTIVATE
                       ? storage_aliases_find_successor(c, call->storage)
                       : call->storage;
}

static bool is_patient(const VolumeCall *call)
{
        const VolumeOp *op = &volume_ops[call->op];

        if (call->is_patient || call->op == VOLUME_LIST_CHAIN) /* a start asks for the chain */
                return true;
        return volume_op_has(op, OP_DATA) && volume_op_has(op, OP_LOCKED | OP_WRITES);
}

static int job_new(Core *c, const VolumeCall *call, reply_fn fn, void *userdata, VolumeJob **ret)
{
        VolumeJob *j = calloc(1, sizeof(*j));
        int r = 0;

        if (!j)
                return -ENOMEM;
        *j = (VolumeJob) {
                .core = c, .op = &volume_ops[call->op], .is_sync = call->is_sync, .fn = fn, .userdata = userdata
        };
        j->is_patient = is_patient(call);
        j->is_repeated = call->is_repeated;
        j->has_stopped_writers = call->has_stopped_writers;
        j->access.has_op_lock = call->has_op_lock;
        j->access.is_move = call->is_move;
        j->lock = call->lock ? TAKE(*call->lock) : NULL;
        j->repeat_until_usec = j->lock ? 0 : now_usec() + c->stall_wait_s * USEC_PER_SEC;
        j->stream_fd = call->stream_fd ? TAKE_FD(*call->stream_fd) : -EBADF;
        j->storage = strdup(volume_get_storage(c, call));
        j->volname = strdup(call->volname ? call->volname : "");
        j->user = strdup(call->user ? call->user : "root@pam");
        if (!j->storage || !j->volname || !j->user || str_printf(&j->volid, "%s:%s", j->storage, j->volname) < 0 ||
            (call->args ? json_object_deep_copy(call->args, &j->args, NULL) < 0
                        : !(j->args = json_object_new_object())))
                r = -ENOMEM;
        if (r >= 0 && volume_op_has(j->op, OP_VOLUME))
                r = json_add_string(j->args, "volume", j->volname);
        if (r < 0) {
                volume_job_free(j);
                return r;
        }
        *ret = j;
        return 0;
}

/* Whether the operation takes none of the steps of volume_job_run() except the worker's call. */
static bool is_plain_question(const VolumeJob *j)
{
        if (j->op->flags & ~(OP_VOLUME | OP_CONTROL | OP_DATA | OP_PURE))
                return false;
        return !j->is_patient || !storage_may_be_stalled(j->core, j->storage);
}

void volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata)
{
        json_object **upid = call->upid; /* the callback may free `call` when it gets the UPID */
        struct storaged_error err = STORAGED_ERROR_INIT;
        VolumeJob *j = NULL;
        int r;

        if (job_new(c, call, fn, userdata, &j) < 0) {
                (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                fn(userdata, NULL, &err);
                return;
        }
        j->handle = call->handle;
        if (j->handle)
                *j->handle = j;
        r = job_check(j, call, &err);
        if (r >= 0 && call->op == VOLUME_COPY) { /* it opens its own task */
                volume_copy_begin(j);
                return;
        }
        if (r >= 0)
                r = job_open_stream(j, call, &err);
        if (r >= 0 && get_task_type(j) && !call->is_part)
                r = job_open_task(j, &err);
        if (j->task && upid)
                *upid = json_object_new_string(task_get_upid(j->task));
        if (r >= 0 && is_plain_question(j))
                r = volume_worker_submit(j, j->op->name, on_question_answered, &err);
        else if (r >= 0)
                job_begin(c, &(JobSpec) { j->op->name, "", .run = volume_job_run, .data = j }, on_job_ended, j);
        if (r < 0)
                volume_job_end(j, NULL, &err);
}
