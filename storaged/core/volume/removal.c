/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finishes interrupted snapshot removals. An interruption leaves the disk intact, so the removal is simply repeated.
 * For a stopped guest, a task does that at once. When a guest starts, a small merge is finished first. A large merge
 * does not delay the start, and continues while the guest runs, on whichever node that is.
 */
#include "core/volume/removal.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/task-record.h"
#include "core/nodes/node-call.h"
#include "core/record-kinds.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-struct.h"

#define SMALL_BYTES (UINT64_C(2) << 30)
/* the longest delay of a guest's start; libvirt's hook waits a little longer */
#define START_WAIT_USEC (90 * USEC_PER_SEC)
#define TASK_WAIT_USEC (5 * USEC_PER_SEC)
#define POLL_USEC (200 * USEC_PER_MSEC)

static const JsonField fields[] = {
        JSON_STRING(Removal, volume, "volume", JSON_REQUIRED),
        JSON_STRING(Removal, snapshot, "snapshot", JSON_REQUIRED),
        JSON_STRING(Removal, user, "user"),
        JSON_INT(Removal, bwlimit, "bwlimit"),
        JSON_UINT(Removal, since, "since"),
        JSON_BOOL(Removal, is_live, "live"),
        JSON_BOOL(Removal, is_borrowed, "borrowed"),
        JSON_STRING(Removal, upid, "upid"),
        JSON_STRINGS(Removal, group, "group"),
        { 0 },
};

void job_removal_note(Job *j, Removal *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *o = NULL;

        m->since = m->since ?: clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        o = json_struct_new(fields, m);
        if (job_record_write(j, &removal_record_kind, m->volume, o, NULL, &why) < 0)
                log_warning("%s", why.text);
}

/* --- making one attempt to finish a snapshot's removal */

typedef struct Attempt {
        Job *job;
        Removal removal;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        OpLock *hold;
        json_object *snapshots;
        json_object *snapshot; /* the snapshot's row in `snapshots`; NULL if the snapshot is gone */
        VolumeRecords *records;
        struct storaged_error *err;
} Attempt;

static void attempt_deinit(Attempt *a)
{
        (void) op_lock_free(a->hold);
        free(a->records);
        json_object_put(a->snapshots);
        json_struct_deinit(fields, &a->removal);
}

/* Runs an operation on the volume whose snapshot is being removed. Takes ownership of `args`. */
static int call(const Attempt *a, enum volume_op op, json_object *args, json_object **ret)
{
        AUTO_JSON *owned = args;

        return job_volume(a->job,
                          &(VolumeCall) { op, a->storage, a->volname, owned, a->removal.user, .is_part = true,
                                          .has_op_lock = true, .is_repeated = true },
                          ret, a->err);
}

/* Reads the removal's record. Returns -ENOENT if the record is gone or invalid. */
static int read_record(Attempt *a, const char *volid)
{
        AUTO_JSON *record = NULL;

        json_struct_deinit(fields, &a->removal);
        TRY(volid_split(volid, a->storage, &a->volname, a->err));
        TRY(job_record_read(a->job, &removal_record_kind, volid, &record, a->err));
        return json_struct_read(fields, record, &a->removal, NULL) < 0 ? -ENOENT : 0;
}

/*
 * Returns 1 if one of the volumes that were to get the snapshot together lacks it. Volumes that have been freed since
 * are ignored.
 */
static int is_partial(const Attempt *a)
{
        VEC_EACH (volid, &a->removal.group) {
                AUTO_JSON *rows = NULL;
                int r = job_volume_by_id(a->job, (VolumeCall) { VOLUME_LIST_SNAPSHOTS }, *volid, json_empty_object(),
                                         &rows, a->err);

                if (r == -EOPNOTSUPP || (r >= 0 && !json_find_row(rows, "name", a->removal.snapshot)))
                        return 1;
                if (r < 0 && r != -ENOENT)
                        return r;
        }
        return 0;
}

static int read_volume(Attempt *a)
{
        int r = job_read_lease(a->job, a->removal.volume, &a->records, a->err);

        if (r >= 0)
                r = call(a, VOLUME_LIST_SNAPSHOTS, NULL, &a->snapshots);
        a->snapshot = json_find_row(a->snapshots, "name", a->removal.snapshot);
        if (!json_get(a->snapshot, "deleting") && json_get_uint(a->snapshot, "ctime", 0) > a->removal.since)
                a->snapshot = NULL;
        if (a->snapshot && a->removal.group.n > 0) {
                r = is_partial(a);
                if (r == 0)
                        a->snapshot = NULL;
        }
        return r > 0 || r == -EOPNOTSUPP ? 0 : r;
}

/*
 * Takes the operation lock, and then rereads the record of the snapshot's removal, because it may have changed before
 * the lock was taken.
 */
static int hold(Attempt *a, const char *volid)
{
        TRY(volume_lock_snapshots(job_get_core(a->job), a->storage, a->volname, &a->hold, a->err));
        return read_record(a, volid);
}

static int forget(const Attempt *a, const char *volid)
{
        return job_record_remove(a->job, &removal_record_kind, volid, NULL, a->err);
}

/* --- finishing a removal before a guest starts */

/*
 * Tells whether the merge is small enough for a guest's start to wait for it. If several branches are built on the
 * snapshot, its data must be copied into each of them.
 */
static bool is_small(const Attempt *a)
{
        json_object *child = json_find_row(a->snapshots, "parent", a->removal.snapshot);
        AUTO_JSON *top = NULL;
        unsigned n_users = json_get(a->snapshot, "current") != NULL;
        const StorageConfig *s = config_find(job_get_core(a->job)->config, a->storage);
        const bool has_internal_snapshots = s && !storage_has_chains(s) && !storage_get_volume_group(s);

        if (a->removal.group.n > 0 && has_internal_snapshots)
                return true; /* nothing is merged */
        JSON_EACH (row, a->snapshots)
                n_users += str_eq(json_get_string(row, "parent"), a->removal.snapshot);
        if (n_users > 1)
                return json_get_uint(json_get(a->snapshot, "space"), "allocated", UINT64_MAX) <= SMALL_BYTES / n_users;
        if (json_get(child, "space"))
                return json_get_uint(json_get(child, "space"), "allocated", UINT64_MAX) <= SMALL_BYTES;
        return call(a, VOLUME_STAT, NULL, &top) >= 0 &&
               json_get_uint(top, child ? "chain-used" : "used", UINT64_MAX) <= SMALL_BYTES;
}

static int take_over(Attempt *a, const char *volid)
{
        const uint64_t begun = now_usec();

        for (;;) {
                int r;

                r = read_record(a, volid);
                if (r >= 0)
                        r = hold(a, volid);
                if (r != -EBUSY || now_usec() - begun > START_WAIT_USEC)
                        return r;
                /*
                 * Stop a removal task that takes too long. Ignore a failure, because the task may have ended already.
                 */
                if (a->removal.upid && now_usec() - begun > TASK_WAIT_USEC)
                        (void) job_task_stop(a->job, &(NodeTask) { job_get_core(a->job)->node, a->removal.upid },
                                             a->err);
                TRY(job_sleep(a->job, POLL_USEC, a->err));
        }
}

void job_removal_finish(Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(attempt_deinit) Attempt a = { j, .err = &why };
        int r = take_over(&a, volid);

        if (r < 0)
                return;
        r = read_volume(&a);
        if (r >= 0 && a.snapshot)
                r = is_small(&a) ? call(&a, VOLUME_DELETE_SNAPSHOT,
                                        JSON_OBJECT(J_STRING("snapshot", a.removal.snapshot)), NULL)
                                 : -EAGAIN;
        if (r >= 0 && forget(&a, volid) >= 0)
                return;
        a.removal.is_live = true;
        job_removal_note(j, &a.removal);
}

/* --- finishing removals in a background task */

/* Sends the removal to a node as a user would, so that a guest that runs there takes part. */
static int request_removal(Attempt *a, const char *node)
{
        Removal *m = &a->removal;
        char bwlimit[24];
        int r;

        (void) snprintf(bwlimit, sizeof(bwlimit), "%" PRId64, m->bwlimit);
        r = job_node_call(a->job,
                          &(NodeCall) { node,
                                        "DELETE",
                                        { "storage", a->storage, "snapshot" },
                                        { { "volume", m->volume },
                                          { "snapname", m->snapshot },
                                          { "sync", "1" },
                                          { "bwlimit", m->bwlimit < 0 ? NULL : bwlimit } } },
                          NULL, a->err);
        if (r == -EBUSY) /* the refused command has deleted the removal's record, so write it again */
                job_removal_note(a->job, m);
        return r;
}

/*
 * Asks the node that holds the volume's lease to remove the snapshot, but only once the guest runs there. An offline
 * merge would block the guest's start.
 */
static int merge_under_guest(Attempt *a, const char *node)
{
        Removal *m = &a->removal;
        AUTO_JSON *holders = NULL;
        bool is_open = false;
        int r = job_node_call(
                a->job, &(NodeCall) { node, "GET", { "storage", a->storage, "holders" }, { { "volume", m->volume } } },
                &holders, a->err);

        JSON_EACH (holder, holders)
                is_open |= str_skip(json_get_string(holder, "what") ?: "", "process ") != NULL;
        if (r < 0)
                return r;
        if (!is_open)
                return BACKGROUND_E_AGAIN;
        return request_removal(a, node);
}

static int repeat_live(Attempt *a)
{
        OpLocks holds = { 0 };

        if (!a->snapshot)
                return 0;
        if (!storage_get_volume_group(config_find(job_get_core(a->job)->config, a->storage)) ||
            volume_is_free(a->records))
                return BACKGROUND_E_AGAIN;
        if (op_locks_find_here(job_get_core(a->job), a->removal.volume, &holds) < 0 ||
            holds.of[OP_LOCK_SNAPSHOTS].node[0])
                return BACKGROUND_E_AGAIN;
        return merge_under_guest(a, volume_get_holder(a->records));
}

static int start_task(Attempt *a)
{
        Removal *m = &a->removal;
        AUTO_JSON *args = JSON_OBJECT(J_STRING("snapshot", m->snapshot), J_INT("bwlimit", m->bwlimit)), *upid = NULL;
        JobCall *wait = job_call_new(a->job, a->err, "starting the removal of a snapshot of '%s'", m->volume);

        if (!wait)
                return a->err->code;
        volume_call(job_get_core(a->job),
                    &(VolumeCall) { VOLUME_DELETE_SNAPSHOT, a->storage, a->volname, args, m->user, .has_op_lock = true,
                                    .is_repeated = true },
                    job_call_on_reply, wait);
        TRY(job_call_wait(wait, job_stop_at_end, NULL, &upid, a->err));
        str_assign(&m->upid, json_object_get_string(upid));
        job_removal_note(a->job, m);
        return 0;
}

/*
 * Repeats the removal for a stopped guest, as a task. If somebody stops that task, the removal is finished when the
 * guest starts.
 */
static int repeat_stopped(Attempt *a)
{
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        Removal *m = &a->removal;
        int r = a->snapshot ? start_task(a) : 0;

        if (r >= 0 && a->snapshot)
                r = job_task_follow(a->job, &(NodeTask) { job_get_core(a->job)->node, m->upid }, &(TaskFollow) { 0 },
                                    &status, a->err);
        m->is_live = r == -EIO && str_eq(status.exit_status, TASK_STOPPED);
        if (m->is_live)
                job_removal_note(a->job, m);
        else if (r < 0)
                return r;
        r = TRY(m->is_borrowed ? call(a, VOLUME_DEACTIVATE, NULL, NULL) : 0);
        return !m->is_live ? r : BACKGROUND_E_AGAIN;
}

/* Returns whether the snapshot is inside a file that a guest of this node may have open. */
static bool is_inside_active_file(const Attempt *a)
{
        const Core *c = job_get_core(a->job);
        const StorageConfig *s = config_find(c->config, a->storage);
        const bool is_inside = a->snapshot && s && storage_has_files(s);

        if (!is_inside || storage_has_chains(s) || a->removal.is_borrowed)
                return false;
        return volume_get_place(a->records, c->node) == HELD_HERE;
}

static int attempt_removal(Job *j, Attempt *a, const char *volid)
{
        TRY(read_record(a, volid));
        if (!a->removal.is_live)
                TRY(hold(a, volid));
        TRY(read_volume(a));
        if (is_inside_active_file(a)) {
                a->hold = op_lock_free(a->hold);
                return request_removal(a, job_get_core(j)->node);
        }
        if (!a->removal.is_live && volume_get_place(a->records, job_get_core(j)->node) != HELD_ELSEWHERE)
                return repeat_stopped(a);
        a->hold = op_lock_free(a->hold);
        return repeat_live(a);
}

static int repeat(Job *j, void *volid, struct storaged_error *err)
{
        AUTO(attempt_deinit) Attempt a = { j, .err = err };
        int r = attempt_removal(j, &a, volid);

        return r == 0 || (r == -ENOENT && !job_get_core(j)->is_config_unknown) ? forget(&a, volid) : r;
}

static const BackgroundTask repeat_background_task = {
        .name = "finish-removal",
        .run = repeat,
        .free_data = free,
        .failure = "volume '%s': can't finish the removal of a snapshot",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 600 * USEC_PER_SEC,
};

bool removal_is_interrupted(const Core *c, const char *volid)
{
        return background_task_has(c, &repeat_background_task, volid);
}

static void repeat_later(Core *c, const char *volid)
{
        if (volid && !removal_is_interrupted(c, volid))
                (void) background_task_add(c, &repeat_background_task, volid, xstrdup(volid));
}

void job_removal_end(Job *j, const char *volid, int result)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (result == -ECONNRESET || result == -ESRCH || job_get_core(j)->is_stopping)
                repeat_later(job_get_core(j), volid);
        else if (job_record_remove(j, &removal_record_kind, volid, NULL, &why) < 0)
                log_warning("%s", why.text);
}

/* Picks up the interrupted snapshot removals when the daemon starts, before the first request is served. */
static void on_start(Core *c, const BackgroundEvent *e)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList records = { 0 };

        (void) e;
        if (record_list(&c->paths, &removal_record_kind, &records, &err) < 0)
                log_warning("%s", err.text);
        VEC_EACH (record, &records)
                repeat_later(c, json_get_string(record->data, "volume"));
}

const BackgroundTask removal_background_task = {
        .name = "finish", .id = "removals", .wake_on = WAKE_ON_START, .on_event = on_start
};
