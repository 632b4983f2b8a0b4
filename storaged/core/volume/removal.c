/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An interrupted removal leaves the disk intact, and is simply repeated. That of a stopped guest is repeated at once,
 * and the guest's start waits for it. A guest that was running must be back soon, so its start waits only for a small
 * merge. A larger one continues under the guest, on whichever node that runs.
 */
#include "core/volume/removal.h"

#include <inttypes.h>

#include "base/log.h"
#include "core/nodes/node-call.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"
#include "wire/json-struct.h"

#define SMALL_BYTES (UINT64_C(2) << 30)
#define START_WAIT_USEC (90 * USEC_PER_SEC) /* libvirt's hook waits a little longer */
#define POLL_USEC (200 * USEC_PER_MSEC)

static const JsonField fields[] = {
        JSON_STRING(Removal, volume, "volume", JSON_REQUIRED),
        JSON_STRING(Removal, snapshot, "snapshot", JSON_REQUIRED),
        JSON_STRING(Removal, user, "user"),
        JSON_INT(Removal, bwlimit, "bwlimit"),
        JSON_UINT(Removal, since, "since"),
        JSON_BOOL(Removal, is_live, "live"),
        JSON_BOOL(Removal, is_borrowed, "borrowed"),
        { 0 },
};

void job_removal_note(Job *j, Removal *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *o = NULL;

        m->since = m->since ?: clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        o = json_struct_new(fields, m);
        if (job_record_write(j, RECORD_REMOVAL, m->volume, o, NULL, &why) < 0)
                log_warning("%s", why.text);
}

/* --- one attempt */

typedef struct Attempt {
        Job *job;
        Removal removal;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        VolumeHold *hold;
        json_object *snapshots;
        json_object *snapshot; /* its row; NULL: it is gone */
        VolumeRecords *records;
        struct storaged_error *err;
} Attempt;

static void attempt_deinit(Attempt *a)
{
        (void) hold_free(a->hold);
        free(a->records);
        json_object_put(a->snapshots);
        json_struct_deinit(fields, &a->removal);
}

/* Takes `args`. */
static int call(const Attempt *a, enum volume_op op, json_object *args, json_object **ret)
{
        AUTO_JSON *owned = args;

        return job_volume(a->job,
                          &(VolumeCall) { op, a->storage, a->volname, owned, a->removal.user, .is_part = true,
                                          .has_hold = true, .is_repeated = true },
                          ret, a->err);
}

/* -ENOENT: the record or the volume is gone. */
static int read_record(Attempt *a, const char *volid)
{
        AUTO_JSON *record = NULL;
        int r = volid_split(volid, a->storage, &a->volname, a->err);

        r = r ?: job_record_read(a->job, RECORD_REMOVAL, volid, &record, a->err);
        json_struct_deinit(fields, &a->removal);
        return r ?: json_struct_read(fields, record, &a->removal, NULL) < 0 ? -ENOENT : 0;
}

static int read_volume(Attempt *a)
{
        int r = job_read_lease(a->job, a->removal.volume, &a->records, a->err);

        r = r ?: call(a, VOLUME_LIST_SNAPSHOTS, NULL, &a->snapshots);
        a->snapshot = json_find_row(a->snapshots, "name", a->removal.snapshot);
        if (!json_get(a->snapshot, "deleting") && json_get_uint(a->snapshot, "ctime", 0) > a->removal.since)
                a->snapshot = NULL;
        return r;
}

/* The record may have changed until the hold was taken. */
static int hold(Attempt *a, const char *volid)
{
        return volume_hold_snapshots(job_get_core(a->job), a->storage, a->volname, &a->hold, a->err)
                       ?: read_record(a, volid);
}

static int forget(const Attempt *a, const char *volid)
{
        return job_record_remove(a->job, RECORD_REMOVAL, volid, NULL, a->err);
}

/* Takes `args`. */
static int merge_stopped(const Attempt *a, json_object *args)
{
        int r = call(a, VOLUME_DELETE_SNAPSHOT,
                     json_with(args, "snapshot", json_object_new_string(a->removal.snapshot)), NULL);

        if (r >= 0)
                log_info("finished the interrupted removal of snapshot '%s' of '%s'", a->removal.snapshot,
                         a->removal.volume);
        return r;
}

/* --- before a start */

static bool is_small(const Attempt *a)
{
        json_object *child = json_find_row(a->snapshots, "parent", a->removal.snapshot);
        AUTO_JSON *top = NULL;

        if (child)
                return json_get_uint(json_get(child, "space"), "allocated", UINT64_MAX) <= SMALL_BYTES;
        return call(a, VOLUME_STAT, NULL, &top) >= 0 && json_get_uint(top, "used", UINT64_MAX) <= SMALL_BYTES;
}

void job_removal_finish(Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(attempt_deinit) Attempt a = { j, .err = &why };
        uint64_t end = now_usec() + START_WAIT_USEC;
        int r = read_record(&a, volid) ?: hold(&a, volid);

        while (r == -EBUSY && now_usec() < end)
                r = job_sleep(j, POLL_USEC, &why) ?: hold(&a, volid);
        if (r < 0)
                return;
        r = read_volume(&a);
        if (r >= 0 && a.snapshot)
                r = !a.removal.is_live || is_small(&a) ? merge_stopped(&a, json_object_new_object()) : -EAGAIN;
        if (r >= 0 && forget(&a, volid) >= 0)
                return;
        a.removal.is_live = true;
        job_removal_note(j, &a.removal);
}

/* --- in the background */

/* Without a guest, that route would merge by itself, and keep the guest from starting. */
static int merge_under_guest(Attempt *a, const char *node)
{
        Removal *m = &a->removal;
        AUTO_JSON *holders = NULL;
        bool is_open = false;
        char bwlimit[24];
        int r = job_node_call(
                a->job, &(NodeCall) { node, "GET", { "storage", a->storage, "holders" }, { { "volume", m->volume } } },
                &holders, a->err);

        JSON_EACH (holder, holders)
                is_open |= str_skip(json_get_string(holder, "what") ?: "", "process ") != NULL;
        if (r < 0 || !is_open)
                return r ?: DUTY_E_AGAIN;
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
        if (r == -EBUSY) /* the command has removed the record */
                job_removal_note(a->job, m);
        return r;
}

static int repeat_live(Attempt *a)
{
        Holds holds = { 0 };

        if (!a->snapshot)
                return 0;
        if (volume_is_free(a->records) || holds_find_here(job_get_core(a->job), a->removal.volume, &holds) < 0 ||
            holds.of[HOLD_SNAPSHOTS].node[0])
                return DUTY_E_AGAIN;
        return merge_under_guest(a, volume_get_holder(a->records));
}

static int repeat_stopped(const Attempt *a)
{
        int r = 0;

        if (a->snapshot)
                r = merge_stopped(
                        a, json_with(json_object_new_object(), "bwlimit", json_object_new_int64(a->removal.bwlimit)));
        if (r >= 0 && a->removal.is_borrowed)
                r = call(a, VOLUME_DEACTIVATE, NULL, NULL);
        return r;
}

static int repeat(Job *j, void *volid, struct storaged_error *err)
{
        AUTO(attempt_deinit) Attempt a = { j, .err = err };
        int r = read_record(&a, volid);

        if (r >= 0 && !a.removal.is_live)
                r = hold(&a, volid);
        r = r ?: read_volume(&a);
        if (r >= 0 && (a.removal.is_live || volume_get_place(a.records, job_get_core(j)->node) == HELD_ELSEWHERE)) {
                a.hold = hold_free(a.hold);
                r = repeat_live(&a);
        } else if (r >= 0) {
                r = repeat_stopped(&a);
        }
        return r == 0 || (r == -ENOENT && !job_get_core(j)->is_config_unknown) ? forget(&a, volid) : r;
}

static const Duty repeat_duty = {
        .name = "finish-removal",
        .run = repeat,
        .free_data = free,
        .failure = "volume '%s': can't finish the removal of a snapshot",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 600 * USEC_PER_SEC,
};

bool removal_is_interrupted(const Core *c, const char *volid)
{
        return duty_has(c, &repeat_duty, volid);
}

static void repeat_later(Core *c, const char *volid)
{
        char *copy = volid && !removal_is_interrupted(c, volid) ? strdup(volid) : NULL;

        if (copy)
                (void) duty_add(c, &repeat_duty, volid, copy); /* or the next storaged does */
}

void job_removal_end(Job *j, const char *volid, int result)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (result == -ECONNRESET || result == -ESRCH || job_get_core(j)->is_stopping)
                repeat_later(job_get_core(j), volid);
        else if (job_record_remove(j, RECORD_REMOVAL, volid, NULL, &why) < 0)
                log_warning("%s", why.text);
}

/* Before the first request is served. */
static void on_start(Core *c, const DutyEvent *e)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList records = { 0 };

        (void) e;
        if (record_list(&c->paths, RECORD_REMOVAL, &records, &err) < 0)
                log_warning("%s", err.text);
        VEC_EACH (record, &records)
                repeat_later(c, json_get_string(record->data, "volume"));
}

const Duty removal_duty = { .name = "finish", .id = "removals", .wake_on = DUTY_ON_START, .on_event = on_start };
