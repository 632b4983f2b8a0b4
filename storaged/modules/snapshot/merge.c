/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Deletes a snapshot under a running guest: QEMU commits the layer above it, the child, into the snapshot's image,
 * which then takes the child's place and name. Until then the child hides all that has changed below it.
 *
 * If the child is the top, it is outdated by the guest's first write after the switch. So the guest is paused from
 * before the switch until the child is empty.
 */
#include "modules/snapshot/change.h"

#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/fs.h"
#include "core/volume/lock.h"
#include "modules/guest/block-job.h"
#include "modules/snapshot/merge-pace.h"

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
        uint64_t sectors_read, read_usec; /* of the child's device; and when */
        struct storaged_error *err;
} Commit;

static json_object *with_number(json_object *o, const char *key, uint64_t value)
{
        return json_with(o, key, json_object_new_uint64(value));
}

/* Up to the first count, and if the kernel has none, it is the limit itself. */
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

/* What is left after the first pass are the guest's own writes: with a limit, the merge might never catch up. */
static int keep_speed(Commit *m, uint64_t done)
{
        uint64_t speed = m->is_of_top ? limit_get_rate(m->limit) : pace_lower_merge(m);
        int r;

        if (m->is_of_top && m->first_pass > 0 && done >= m->first_pass)
                speed = 0;
        if (speed == m->speed)
                return 0;
        r = job_block_job_set_speed(m->job, &m->block_job, speed, &m->status, m->err);
        if (r >= 0)
                m->speed = speed;
        return r;
}

static int start(Commit *m)
{
        Change *c = m->change;
        int r;

        if (!m->is_of_top &&
            (str_set(&c->child_name, m->child->name) < 0 || str_set(&c->child_link, m->child->link) < 0 ||
             str_set(&c->child_file, basename(m->child->path)) < 0))
                return error_oom(m->err);
        m->speed = limit_get_rate(m->limit);
        r = change_save(m->job, c, m->err);
        if (r >= 0)
                r = change_ask(
                        m->job, c, m->disk, "commit",
                        with_number(TEXTS("top", m->child->link, "base", m->base->link, "backing", c->child_file),
                                    "speed", m->speed),
                        NULL, m->err);
        return r ?: change_fault("merge.started", m->err);
}

/* 1: it is ready, or has ended. */
static int look(Commit *m)
{
        int r = job_block_job_read(m->job, &m->block_job, &m->status, m->err);

        if (r < 0 || m->status.state == BLOCK_JOB_READY || block_job_has_ended(&m->status))
                return r < 0 ? r : 1;
        if (m->first_pass == 0 && m->status.done > 0)
                m->first_pass = m->status.total;
        job_progress(m->job, m->status.done, m->status.total);
        return keep_speed(m, m->status.done);
}

/* QEMU goes on merging while another client has its monitor, and giving up would spoil the snapshot. */
static int follow(Commit *m)
{
        uint64_t heard = now_usec();

        for (uint64_t pause = POLL_MIN_USEC;; pause = MIN(2 * pause, POLL_MAX_USEC)) {
                int r = look(m);

                if (r == 0)
                        heard = now_usec();
                else if (r != -ETIMEDOUT || now_usec() - heard > SILENCE_MAX_USEC)
                        return MIN(r, 0);
                r = job_sleep(m->job, pause, m->err);
                if (r < 0)
                        return r;
        }
}

/* libvirt does this itself. */
static void carry_bitmaps(const Commit *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (m->change->guest.owner != GUEST_LIBVIRT &&
            change_ask(m->job, m->change, m->disk, "carry", TEXTS("top", m->child->link, "base", m->base->link), NULL,
                       &why) < 0)
                job_log(m->job, "WARN: the disk loses its dirty bitmaps, so its next backup must be a full one: %s",
                        why.text);
}

/* The lock comes first, so that the guest does not wait for it. */
static int pivot(Commit *m)
{
        Change *c = m->change;
        AUTO(freep) char *volid = NULL;
        int r = str_printf(&volid, "%s:%s", m->disk->storage, m->disk->volname) < 0 ? error_oom(m->err) : 0;

        r = r ?: keep_speed(m, m->first_pass = 1);
        r = r ?: job_lock_volume(m->job, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &c->lock, m->err);
        r = r ?: change_pause(m->job, c, m->err);
        if (r >= 0)
                carry_bitmaps(m);
        r = r ?: job_block_job_pivot(m->job, &m->block_job, &m->status, m->err);
        if (r < 0 || block_job_has_ended(&m->status))
                return r;
        return job_block_job_await(m->job, &m->block_job, BLOCK_JOB_CONCLUDED, &m->status, m->err);
}

static int commit(Commit *m)
{
        Change *c = m->change;
        int r;

        m->block_job = (BlockJob) { &c->guest, NULL, GUEST_MERGE_JOB, m->disk->device, m->base->link };
        r = start(m) ?: follow(m);
        if (r >= 0 && m->status.state == BLOCK_JOB_READY)
                r = pivot(m);
        r = r ?: change_fault("merge.pending", m->err) ?: change_read_open(m->job, c, m->disk, m->err);
        if (r >= 0 && strlist_has(&m->disk->layers.open, m->child->link))
                r = error_set(m->err, -EIO, "guest %s: the merge of snapshot '%s' failed: %s", c->id, c->name,
                              m->status.error ?: "it was cancelled, or the storage has failed");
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
        int r;

        if (m.base == d->layers.stored.items)
                return error_set_param(err, -EINVAL, "snapname", "'%s' is the volume itself, not a snapshot", c->name);
        if (m.base) {
                m.child = m.base - 1;
                m.is_of_top = m.child == d->layers.stored.items;
        }
        r = change_call(j, c, d, VOLUME_PREPARE_MERGE,
                        with_number(with_number(TEXTS("snapshot", c->name), "commits", 1), "bwlimit",
                                    limit_get_rate(limit) / 1024),
                        NULL, err);
        if (!m.base) /* it is on another branch */
                return r ?: change_step(j, c, d, "drop", c->name, err);
        r = r ?: change_fault("merge.extended", err);
        return r ?: commit(&m);
}
