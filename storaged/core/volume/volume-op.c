/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The operations on volumes, a row each: the worker's name for it, the type of its task, what the plugin must support,
 * how long the worker may be silent, and which steps of volume-job.c it takes. And how a job waits for one.
 */
#include "core/volume/volume-job.h"

#include <assert.h>

#include "core/config/schema.h"
#include "core/job/job.h"

const VolumeOp volume_ops[VOLUME_OP_MAX] = {
        [VOLUME_LIST] = { "list", NULL, SCHEMA_OP_LIST, 60, OP_CONTROL },
        [VOLUME_STAT] = { "stat", NULL, SCHEMA_OP_STAT, 20, OP_VOLUME | OP_CONTROL },
        [VOLUME_ALLOC] = { "alloc", NULL, SCHEMA_OP_ALLOC, 70, OP_DATA | OP_LOCKED | OP_GIVES_VOLUME | OP_USAGE },
        [VOLUME_FREE] = { "free", "imgdel", SCHEMA_OP_FREE, 120,
                          OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_ENDS_VOLUME | OP_USAGE },
        [VOLUME_RESIZE] = { "resize", "resize", SCHEMA_OP_RESIZE, 120,
                            OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_USAGE },
        [VOLUME_PATH] = { "path", NULL, SCHEMA_OP_PATH, 10, OP_VOLUME | OP_PURE },
        [VOLUME_ACTIVATE] = { "activate_volume", NULL, -1, 70, OP_VOLUME | OP_DATA | OP_LOCKED | OP_LEASED },
        [VOLUME_DEACTIVATE] = { "deactivate_volume", NULL, -1, 60, OP_VOLUME | OP_LOST | OP_LOCKED | OP_LEASED },
        [VOLUME_HOLDERS] = { "holders", NULL, -1, 20, OP_VOLUME | OP_LOST | OP_LEASED },
        [VOLUME_SNAPSHOT] = { "snapshot", "snapshot", SCHEMA_OP_SNAPSHOT, 0,
                              OP_VOLUME | OP_DATA | OP_LOCKED | OP_LONG | OP_WRITES | OP_USAGE },
        [VOLUME_ROLLBACK] = { "rollback", "rollback", SCHEMA_OP_ROLLBACK, 0,
                              OP_VOLUME | OP_DATA | OP_LOCKED | OP_LONG | OP_WRITES | OP_USAGE },
        [VOLUME_CHECK_ROLLBACK] = { "check_rollback", NULL, SCHEMA_OP_ROLLBACK, 120,
                                    OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_DRY_RUN },
        [VOLUME_CHECK_DELETE_SNAPSHOT] = { "check_delete_snapshot", NULL, SCHEMA_OP_DELETE_SNAPSHOT, 120,
                                           OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_DRY_RUN },
        [VOLUME_DELETE_SNAPSHOT] = { "delete_snapshot", "delsnapshot", SCHEMA_OP_DELETE_SNAPSHOT, 0,
                                     OP_VOLUME | OP_DATA | OP_LOCKED | OP_MERGES | OP_LONG | OP_WRITES | OP_USAGE |
                                             OP_LIMITED },
        [VOLUME_PREPARE_MERGE] = { "prepare_merge", "delsnapshot", -1, 0,
                                   OP_VOLUME | OP_DATA | OP_LOCKED | OP_MERGES | OP_LONG | OP_WRITES | OP_USAGE |
                                           OP_LIMITED | OP_LIVE },
        [VOLUME_RECLAIM] = { "reclaim", "reclaim", -1, 0,
                             OP_VOLUME | OP_DATA | OP_LOCKED | OP_MERGES | OP_LONG | OP_WRITES | OP_USAGE |
                                     OP_LIMITED },
        [VOLUME_LIST_SNAPSHOTS] = { "list_snapshots", NULL, SCHEMA_OP_LIST_SNAPSHOTS, 20, OP_VOLUME | OP_CONTROL },
        [VOLUME_CLONE] = { "clone", "clone", SCHEMA_OP_CLONE, 120,
                           OP_VOLUME | OP_DATA | OP_LOCKED | OP_GIVES_VOLUME | OP_USAGE },
        [VOLUME_TEMPLATE] = { "template", "template", SCHEMA_OP_TEMPLATE, 120,
                              OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_ENDS_VOLUME | OP_GIVES_VOLUME },
        [VOLUME_RENAME] = { "rename", "rename", SCHEMA_OP_RENAME, 120,
                            OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_ENDS_VOLUME | OP_GIVES_VOLUME },
        [VOLUME_EXPORT] = { "export", "export", SCHEMA_OP_EXPORT_STREAM, 0,
                            OP_VOLUME | OP_DATA | OP_LONG | OP_READS | OP_LIMITED },
        [VOLUME_IMPORT] = { "import", "import", SCHEMA_OP_IMPORT_STREAM, 0,
                            OP_VOLUME | OP_DATA | OP_LONG | OP_GIVES_VOLUME | OP_USAGE | OP_LIMITED },
        /* It changes an existing volume, so other nodes must not hold it, nor keep devices of it: as for a rollback. */
        [VOLUME_IMPORT_DIFFERENCE] = { "import", "import", SCHEMA_OP_EXPORT_DIFFERENCE, 0,
                                       OP_VOLUME | OP_DATA | OP_LONG | OP_WRITES | OP_GIVES_VOLUME | OP_USAGE |
                                               OP_LIMITED },
        [VOLUME_UPLOAD] = { "upload", "imgupload", SCHEMA_OP_UPLOAD, 0,
                            OP_DATA | OP_LONG | OP_GIVES_VOLUME | OP_USAGE },
        [VOLUME_SET_ATTRIBUTES] = { "set_notes", NULL, -1, 20, OP_VOLUME | OP_DATA | OP_LOCKED | OP_COUNTS },
        [VOLUME_COPY] = { "copy", "imgcopy", SCHEMA_OP_EXPORT_STREAM, 0, OP_VOLUME | OP_DATA | OP_LONG | OP_READS },
        [VOLUME_HEALTH] = { "health", NULL, SCHEMA_OP_HEALTH, 60, OP_CONTROL },
        [VOLUME_REPAIR] = { "repair", NULL, SCHEMA_OP_REPAIR, 120, OP_DATA | OP_LOCKED | OP_USAGE },
        [VOLUME_HANDOVER] = { "migrate", NULL, -1, 70, OP_VOLUME | OP_DATA | OP_LOCKED | OP_LEASED },
        [VOLUME_PARTIAL_APPEND] = { "partial_append", NULL, SCHEMA_OP_PARTIAL, 60, OP_DATA },
        [VOLUME_PARTIAL_FINISH] = { "partial_finish", "imgupload", SCHEMA_OP_PARTIAL, 0,
                                    OP_DATA | OP_LONG | OP_GIVES_VOLUME | OP_USAGE },
        [VOLUME_PARTIAL_DISCARD] = { "partial_discard", NULL, SCHEMA_OP_PARTIAL, 60, OP_DATA },
        [VOLUME_PARTIAL_LIST] = { "partial_list", NULL, -1, 60, OP_CONTROL },
        [VOLUME_PARTIAL_REMOVE] = { "partial_remove", NULL, -1, 60, OP_DATA | OP_USAGE },
        [VOLUME_APPLIANCE] = { "appliance", NULL, -1, 0, OP_VOLUME | OP_DATA | OP_LONG },
        [VOLUME_LIST_CHAIN] = { "list_chain", NULL, -1, 70, OP_VOLUME | OP_CONTROL },
        [VOLUME_STEP_CHAIN] = { "step_chain", NULL, -1, 120,
                                OP_VOLUME | OP_DATA | OP_LOCKED | OP_WRITES | OP_LIVE | OP_USAGE },
        [VOLUME_FETCH] = { "fetch", "download", SCHEMA_OP_PARTIAL, 0, OP_DATA | OP_LONG | OP_GIVES_VOLUME | OP_USAGE },
};

/* Zeroing may take hours, and changes nothing until its end. `handle` is the value of VolumeCall.handle. */
static enum job_stop stop_change(void *handle, bool is_end)
{
        VolumeJob *v = *(VolumeJob **) handle;

        if (v && v->zeroes && !is_end)
                volume_job_cancel(v);
        return job_stop_at_end(NULL, is_end);
}

int job_volume(Job *j, const VolumeCall *call, json_object **ret, struct storaged_error *err)
{
        const VolumeOp *op = &volume_ops[call->op];
        JobCall *wait = job_call_new(j, err, "running '%s' on %s:%s", op->name, call->storage,
                                     call->volname ? call->volname : "");
        VolumeCall ours = *call;
        VolumeJob *running = NULL;
        int r;

        assert(!op->task || call->is_part);
        if (!wait)
                return err->code;
        ours.handle = &running;
        volume_call(job_get_core(j), &ours, job_call_on_reply, wait);
        r = job_call_wait(wait, volume_op_has(op, OP_LOCKED) ? stop_change : NULL, &running, ret, err);
        if (running) /* it outlives this function */
                running->handle = NULL;
        return r;
}

int job_volume_by_id(Job *j, VolumeCall call, const char *volid, json_object *args, json_object **ret,
                     struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(volid, strcspn(volid, ":"));
        AUTO_JSON *owned = args;

        call.storage = storage;
        call.volname = str_skip(strchrnul(volid, ':'), ":");
        call.args = owned;
        call.is_part = true;
        return storage && owned ? job_volume(j, &call, ret, err) : error_oom(err);
}
