/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Deletes a snapshot of a running guest's disk.
 *
 * The layer directly above the snapshot is called the child. QEMU commits the child's data into the snapshot's image,
 * which then takes the child's place and name. Until then the disk's content is unaffected, because the child covers
 * every block that the commit changes.
 *
 * If the child is the top layer, the guest is switched to the merged image, and its first write there would make the
 * child outdated. So the guest is paused from before the switch until the child has been emptied.
 */
#include "modules/snapshot/announce.h"
#include "modules/snapshot/change.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "core/volume/lock.h"
#include "modules/guest-control/block-job.h"
#include "modules/snapshot/merge-pace.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define POLL_MIN_USEC (20 * USEC_PER_MSEC)
#define POLL_MAX_USEC (500 * USEC_PER_MSEC)
#define SILENCE_MAX_USEC (300 * USEC_PER_SEC)

typedef struct Commit {
        Job *job;
        Change *change;
        ChangeDisk *disk;
        const Layer *base, *child;
        BlockJob block_job;
        BlockJobStatus status;
        Limit *limit;
        bool is_of_top;
        uint64_t speed, first_pass;
        MergePace pace;
        uint64_t sectors_read, read_usec; /* the sectors read from the child's device, and when they were counted */
        struct storaged_error *err;
} Commit;

/*
 * Returns the speed for merging a layer below the top, from the kernel's read counter of the child's device. Returns
 * the plain limit on the first call, and if the kernel has no counter.
 */
static uint64_t pace_lower_merge(Commit *m)
{
        uint64_t rate = limit_get_rate(m->limit), before = m->sectors_read, since = m->read_usec;
        AUTO(freep) char *counters = NULL;
        char path[64];
        struct stat st;

        if (stat(m->child->link, &st) < 0)
                return rate;
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(st.st_rdev), minor(st.st_rdev));
        if (fs_read_file(path, 4096, &counters, NULL) < 0 ||
            sscanf(counters, "%*s %*s %" SCNu64, &m->sectors_read) != 1)
                return rate;
        m->read_usec = now_usec();
        return since > 0 ? merge_pace_next(&m->pace, rate, (m->sectors_read - before) * 512, m->read_usec - since)
                         : rate;
}

/*
 * Updates the speed of the block job. A merge of the top layer has no limit after its first pass: only the guest's own
 * writes are left, and a limited merge might never catch up.
 */
static int update_speed(Commit *m, uint64_t done)
{
        uint64_t speed = m->is_of_top ? limit_get_rate(m->limit) : pace_lower_merge(m);

        if (m->is_of_top && m->first_pass > 0 && done >= m->first_pass)
                speed = 0;
        if (speed == m->speed)
                return 0;
        TRY(job_block_job_set_speed(m->job, &m->block_job, speed, &m->status, m->err));
        m->speed = speed;
        return 0;
}

static int start_block_job(Commit *m)
{
        Change *c = m->change;
        json_object *args;

        if (!m->is_of_top) {
                str_assign(&c->child_name, m->child->name);
                str_assign(&c->child_link, m->child->link);
                str_assign(&c->child_file, basename(m->child->path));
        }
        m->speed = limit_get_rate(m->limit);
        TRY(change_save(m->job, c, m->err));
        args = JSON_OBJECT(J_STRING("top", m->child->link), J_STRING("base", m->base->link),
                           J_STRING("backing", c->child_file), J_UINT("speed", m->speed));
        TRY(change_call_guest(m->job, c, m->disk, "commit", args, NULL, m->err));
        return change_fault("merge.started", m->err);
}

/* The answer of poll_block_job() when the block job is ready or has ended. */
enum { MERGE_E_COPIED = 1 };

/* Reads the block job's status, reports its progress and updates its speed. Returns 0, MERGE_E_COPIED or an error. */
static int poll_block_job(Commit *m)
{
        TRY(job_block_job_read(m->job, &m->block_job, &m->status, m->err));
        if (m->status.state == BLOCK_JOB_READY || block_job_has_ended(&m->status))
                return MERGE_E_COPIED;
        if (m->first_pass == 0 && m->status.done > 0)
                m->first_pass = m->status.total;
        job_progress(m->job, m->status.done, m->status.total);
        return update_speed(m, m->status.done);
}

/*
 * Polls the block job until it is ready or has ended. Timeouts are tolerated for a while: QEMU continues the merge
 * while another client has its monitor, and giving up would leave the snapshot unusable.
 */
static int await_block_job(Commit *m)
{
        uint64_t answered_usec = now_usec();

        for (uint64_t pause = POLL_MIN_USEC;; pause = MIN(2 * pause, POLL_MAX_USEC)) {
                int r = poll_block_job(m);

                if (r == MERGE_E_COPIED)
                        return 0;
                if (r == 0)
                        answered_usec = now_usec();
                else if (r != -ETIMEDOUT || now_usec() - answered_usec > SILENCE_MAX_USEC)
                        return r;
                TRY(job_sleep(m->job, pause, m->err));
        }
}

/* Carries the dirty bitmaps over from the child to the snapshot's image. libvirt does so itself for its guests. */
static void carry_bitmaps(const Commit *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (m->change->guest.owner != GUEST_LIBVIRT &&
            change_call_guest(m->job, m->change, m->disk, "carry",
                              JSON_OBJECT(J_STRING("top", m->child->link), J_STRING("base", m->base->link)), NULL,
                              &why) < 0)
                job_log(m->job, "WARN: the disk loses its dirty bitmaps, so its next backup must be a full one: %s",
                        why.text);
}

/*
 * Pauses the guest, and switches it to the merged image. The volume's lock is taken first, so that the paused guest
 * does not wait for the lock.
 */
static int pivot(Commit *m)
{
        Change *c = m->change;
        AUTO(freep) char *volid = xasprintf("%s:%s", m->disk->storage, m->disk->volname);

        /* Treat the first pass as finished, which removes the speed limit. */
        m->first_pass = 1;
        TRY(update_speed(m, m->first_pass));
        TRY(job_lock_volume(m->job, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &c->lock, m->err));
        TRY(change_pause(m->job, c, m->err));
        carry_bitmaps(m);
        TRY(job_block_job_pivot(m->job, &m->block_job, &m->status, m->err));
        if (block_job_has_ended(&m->status))
                return 0;
        return job_block_job_await(m->job, &m->block_job, BLOCK_JOB_CONCLUDED, &m->status, m->err);
}

/*
 * Pauses the guest again if somebody has resumed it during the switch, which also flushes the merged image. Its writes
 * have outdated the top layer, so the volume gets a move state, which refuses a start until that layer is gone.
 */
static int undo_foreign_resume(Commit *m)
{
        Change *c = m->change;
        AUTO(freep) char *volid = xasprintf("%s:%s", m->disk->storage, m->disk->volname);
        AUTO_JSON *ignored = NULL;

        if (TRY(job_guest_get_state(m->job, &c->control, m->err)) != RUN_RUNNING)
                return 0;
        job_log(m->job, "somebody has resumed the guest too early, so it is paused again");
        c->lock = cluster_lock_release(c->lock);
        TRY(change_pause(m->job, c, m->err));
        TRY(job_announce_in_task(m->job, &(Announce) { ANNOUNCE_MERGED, volid, c->name }, &ignored, m->err));
        return change_fault("merge.paused-again", m->err);
}

static int run_block_job(Commit *m)
{
        Change *c = m->change;

        TRY(start_block_job(m));
        TRY(await_block_job(m));
        if (m->status.state == BLOCK_JOB_READY)
                TRY(pivot(m));
        TRY(change_fault("merge.pending", m->err));
        TRY(change_read_open(m->job, c, m->disk, m->err));
        if (strlist_has(&m->disk->layers.open, m->child->link))
                return error_set_about(
                        m->err, -EIO, ABOUT(.guest = c->id),
                        MSG(GUEST_MERGE_SNAPSHOT_FAILED, "guest %s: the merge of snapshot '%s' failed: %s"), c->id,
                        c->name,
                        m->status.error
                                ?: MSG(CANCELLED_STORAGE_HAS_FAILED, "it was cancelled, or the storage has failed"));
        m->disk->has_switched = m->is_of_top;
        return m->is_of_top ? undo_foreign_resume(m) : 0;
}

static int commit_child(Commit *m)
{
        Change *c = m->change;
        int r;

        m->block_job = (BlockJob) { &c->guest, NULL, GUEST_MERGE_JOB, m->disk->device, m->base->link };
        r = run_block_job(m);
        if (r < 0)
                job_log(m->job, "the disk is unharmed, but snapshot '%s' can only be removed now", c->name);
        block_job_status_deinit(&m->status);
        return r;
}

int merge_run(Job *j, Change *c, Limit *limit, struct storaged_error *err)
{
        ChangeDisk *d = c->disks.items;
        Commit m = {
                .job = j, .change = c, .disk = d, .base = layers_find(&d->layers, c->name), .limit = limit, .err = err
        };
        json_object *args;

        assert(c->disks.n == 1 && d->op_lock);
        if (m.base == d->layers.stored.items)
                return error_set_param(err, -EINVAL, "snapname",
                                       MSG(VOLUME_ITSELF_NOT_SNAPSHOT, "'%s' is the volume itself, not a snapshot"),
                                       c->name);
        if (m.base) {
                m.child = m.base - 1;
                m.is_of_top = m.child == d->layers.stored.items;
        }
        args = JSON_OBJECT(J_STRING("snapshot", c->name), J_UINT("commits", 1),
                           J_UINT("bwlimit", limit_get_rate(limit) / 1024));
        TRY(change_call_volume(j, c, d, VOLUME_PREPARE_MERGE, args, NULL, err));
        if (!m.base) /* the snapshot is on another branch, which the guest does not have open */
                return change_step(j, c, d, "drop", c->name, err);
        TRY(change_fault("merge.extended", err));
        return commit_child(&m);
}
