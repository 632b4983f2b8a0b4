/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-disk/resize.h"

#include "base/try.h"
#include "core/volume/volume.h"
#include "wire/json-literal.h"

/* Returns 1 if a guest runs on the volume and has to take part, else 0. */
static int needs_guest(Job *j, const char *volid, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "finding the guest of volume '%s'", volid);
        AUTO_JSON *answer = NULL;

        if (!call)
                return err->code;
        snapshot_ask_if_live(job_get_core(j), volid, VOLUME_RESIZE, job_call_on_reply, call);
        TRY(job_call_wait(call, job_stop_at_end, NULL, &answer, err));
        return json_object_get_boolean(answer);
}

static int read_size(Job *j, const char *volid, uint64_t *ret, struct storaged_error *err)
{
        AUTO_JSON *volume = NULL;

        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_STAT, .is_patient = true }, volid, json_empty_object(), &volume,
                             err));
        *ret = json_get_uint(volume, "size", 0);
        if (*ret == 0)
                return error_set(err, -EBUSY,
                                 MSG(CURRENT_SIZE_VOLUME_UNKNOWN,
                                     "the current size of the volume is unknown: give the new size without '+'"));
        return 0;
}

static int resize_without_guest(Job *j, const SnapshotRequest *request, struct storaged_error *err)
{
        TaskSpec task = { .user = request->user };
        char storage[STORAGE_ID_MAX];
        uint64_t base = 0;

        TRY(volid_split(request->volid, storage, &task.volname, err));
        task.storage = storage;
        job_rename(j, NULL, task.volname);
        TRY(job_become_task(j, &task, err));
        if (request->is_relative)
                TRY(read_size(j, request->volid, &base, err));
        return job_volume_by_id(j, (VolumeCall) { VOLUME_RESIZE, .user = request->user }, request->volid,
                                JSON_OBJECT(J_UINT("size", base + request->size)), NULL, err);
}

int job_disk_resize(Job *j, const SnapshotRequest *request, struct storaged_error *err)
{
        AUTO_JSON *ignored = NULL;

        if (TRY(needs_guest(j, request->volid, err)))
                return job_snapshot_run(j, request, &ignored, err);
        return resize_without_guest(j, request, err);
}
