/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Controls block jobs by calls to block-job.c in helpers/guest or helpers/guest/libvirt. Those helpers never wait for a
 * job, so this file polls.
 */
#include "modules/guest-control/block-job.h"

#include "base/clock.h"
#include "base/try.h"
#include "modules/guest/places.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"
#include "wire/json.h"

#define PATIENCE_USEC (60 * USEC_PER_SEC)

static const char *const states[] = { "none", "running", "ready", "standby", "pending", "concluded" };

static const JsonField fields[] = {
        JSON_ENUM(BlockJobStatus, state, "state", states, JSON_REQUIRED),
        JSON_UINT(BlockJobStatus, done, "done"),
        JSON_UINT(BlockJobStatus, total, "total"),
        JSON_UINT(BlockJobStatus, speed, "speed"),
        JSON_UINT(BlockJobStatus, target_end, "target-end"),
        JSON_BOOL(BlockJobStatus, is_mirror, "mirror"),
        JSON_BOOL(BlockJobStatus, is_full, "full"),
        JSON_BOOL(BlockJobStatus, is_refused, "refused"),
        JSON_STRING(BlockJobStatus, error, "error"),
        { 0 },
};

void block_job_status_deinit(BlockJobStatus *s)
{
        json_struct_deinit(fields, s);
}

static int call(Job *j, const BlockJob *b, const char *op, uint64_t speed, BlockJobStatus *ret,
                struct storaged_error *err)
{
        AUTO_JSON *args = b->target_volid ? places_make_args(job_get_core(j)) : json_empty_object(), *answer = NULL;
        int r;

        if (!args)
                return error_oom(err);
        JSON_SET(args, J_STRING("id", b->id), J_STRING("disk", b->disk),
                 J_STRING("target", b->target_volid ?: b->target_path), J_UINT("speed", speed));
        r = job_guest_agent(j, b->guest, b->monitor, op, TAKE(args), &answer, err);
        block_job_status_deinit(ret);
        if (r < 0)
                return r;
        return json_struct_read(fields, answer, ret, err);
}

int job_block_job_read(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err)
{
        return call(j, b, "job", 0, ret, err);
}

int job_block_job_set_speed(Job *j, const BlockJob *b, uint64_t speed, BlockJobStatus *ret, struct storaged_error *err)
{
        return call(j, b, "speed", speed, ret, err);
}

int job_block_job_abort(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err)
{
        return call(j, b, "abort", 0, ret, err);
}

int job_block_job_linger(Job *j, const BlockJob *b, uint64_t begun_usec, struct storaged_error *err)
{
        uint64_t usec = now_usec() - begun_usec;

        if (usec > PATIENCE_USEC)
                return error_set_about(err, -ETIMEDOUT, ABOUT(.guest = b->guest->id),
                                       "guest %s: " MSG(BLOCK_JOB_DISK_HANGS,
                                                        "the block job on its disk %s hangs: check the storages"),
                                       b->guest->id, b->disk);
        return job_sleep(j, USEC_PER_MSEC + usec / 32, err);
}

static bool may_become_ready(const BlockJobStatus *s)
{
        return !s->is_full && s->state != BLOCK_JOB_PENDING && !block_job_has_ended(s);
}

/*
 * Tells the block job to switch to its target. The request is repeated only after a refusal, because QEMU aborts if it
 * accepts a pivot twice.
 */
int job_block_job_pivot(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err)
{
        for (uint64_t begun = now_usec();;) {
                TRY(call(j, b, "pivot", 0, ret, err));
                if (!ret->is_refused || !may_become_ready(ret))
                        return 0;
                TRY(job_block_job_linger(j, b, begun, err));
        }
}

int job_block_job_await(Job *j, const BlockJob *b, enum block_job_state state, BlockJobStatus *ret,
                        struct storaged_error *err)
{
        for (uint64_t begun = now_usec();;) {
                TRY(job_block_job_read(j, b, ret, err));
                if (ret->state == state || block_job_has_ended(ret))
                        return 0;
                TRY(job_block_job_linger(j, b, begun, err));
        }
}

int job_block_job_end(Job *j, const BlockJob *b, struct storaged_error *err)
{
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };

        for (uint64_t begun = now_usec();;) {
                int r;

                r = job_block_job_abort(j, b, &s, err);
                if (r < 0 || s.state == BLOCK_JOB_NONE)
                        return r == -ESRCH ? 0 : r;
                TRY(job_block_job_linger(j, b, begun, err));
        }
}
