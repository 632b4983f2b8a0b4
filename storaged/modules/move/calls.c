/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Wrappers for the calls that every step of a volume move makes, and functions that report a move's progress. */
#include "modules/move/parts.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

int move_check_fault(int r, struct storaged_error *err)
{
        return r < 0 ? error_set(err, r, "the move failed at a fault point: %s", strerror(-r)) : 0;
}

int move_call(Job *j, enum volume_op op, const char *volid, json_object *args, json_object **ret,
              struct storaged_error *err)
{
        return job_volume_by_id(j, (VolumeCall) { op, .is_move = true }, volid, args, ret, err);
}

int move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err)
{
        return move_call(j, op, volid, json_empty_object(), NULL, err);
}

static int run_nothing(Job *j, void *data, struct storaged_error *err)
{
        (void) j, (void) data, (void) err;
        return 0;
}

int move_run_as_part(Job *j, job_part part, void *data, struct storaged_error *err)
{
        return job_both(j, part, run_nothing, data, err);
}

int move_read_path(Job *j, const char *volid, char **path, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        if (path_is_local(volid)) {
                str_assign(path, volid);
                return 0;
        }
        TRY(move_call(j, VOLUME_PATH, volid, json_empty_object(), &answer, err));
        str_assign(path, json_get_string(answer, "path"));
        return 0;
}

const StorageConfig *move_find_storage(const Job *j, const char *volid, struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];

        (void) snprintf(id, sizeof(id), "%.*s", (int) strcspn(volid, ":"), volid);
        return core_find_usable(job_get_core(j), id, err);
}

/* --- reporting the progress of a move */

static const char *const steps[] = { "prepare", "copy", "verify", "switch", "clean up", NULL };
static const char *const phases[] = { "preparing", "copying", "verifying", "switching", "finishing" };

void move_show_steps(const Job *j)
{
        job_plan(j, steps);
}

void move_begin_pass(const Job *j, const Move *m, enum move_phase phase, uint64_t length)
{
        MoveMeter *meter = m->meter;

        assert(meter->finished + length <= meter->total);
        meter->length = length;
        meter->done = 0;
        job_reach(j, steps[phase]);
        task_set_phase(job_get_task(j), phases[phase]);
        if (meter->is_shown) /* the task shows no progress until the first data is copied */
                job_progress(j, meter->finished, meter->total);
}

/*
 * Reports progress that never decreases, although `total` changes: a copy subtracts holes, and a mirror adds the
 * guest's writes.
 */
void move_report_progress(const Job *j, const Move *m, uint64_t done, uint64_t total)
{
        MoveMeter *meter = m->meter;

        if (total > 0)
                done = (uint64_t) ((double) MIN(done, total) / (double) total * (double) meter->length);
        meter->done = MAX(meter->done, MIN(done, meter->length));
        meter->is_shown = true;
        job_progress(j, meter->finished + meter->done, meter->total);
}

void move_finish_pass(const Move *m)
{
        m->meter->finished += m->meter->length;
        m->meter->length = m->meter->done = 0;
}
