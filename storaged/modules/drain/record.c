/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the record of a drain, which holds the request and the task that owns the drain. Progress need not
 * be stored: the volumes that are still on the storage are the remaining work, and each move records its own progress.
 */
#include <assert.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/definition.h"
#include "modules/drain/parts.h"
#include "modules/drain/record-kinds.h"
#include "wire/json-literal.h"

static const char *const states[] = { [DRAIN_RUNNING] = "draining", [DRAIN_STOPPED] = "stopped" };

static const JsonField fields[] = {
        JSON_STRINGS(DrainRecord, targets, "to", JSON_IF(DrainRecord, has_targets)),
        JSON_UINT(DrainRecord, parallel, "parallel", JSON_LENIENT),
        JSON_BOOL(DrainRecord, is_partial, "partial", JSON_LITERAL, JSON_IF(DrainRecord, has_partial)),
        JSON_BOOL(DrainRecord, drops_snapshots, "drop_snapshots", JSON_LITERAL,
                  JSON_IF(DrainRecord, has_drop_snapshots)),
        JSON_INT(DrainRecord, bwlimit, "bwlimit", JSON_LENIENT, JSON_IF(DrainRecord, has_bwlimit)),
        JSON_STRING(DrainRecord, storage, "storage", JSON_REQUIRED),
        JSON_STRING(DrainRecord, user, "user", JSON_REQUIRED),
        JSON_ENUM(DrainRecord, state, "state", states, JSON_LENIENT),
        JSON_STRING(DrainRecord, node, "node"),
        JSON_STRING(DrainRecord, upid, "upid"),
        JSON_STRING(DrainRecord, error, "error", JSON_LENIENT),
        JSON_BOOL(DrainRecord, is_emptied, "emptied"),
        JSON_REST(DrainRecord, rest),
        { 0 },
};

int drain_record_from_json(json_object *o, DrainRecord *ret)
{
        return json_struct_read(fields, o, ret, NULL);
}

json_object *drain_record_to_json(const DrainRecord *record)
{
        return json_struct_new(fields, record);
}

void drain_record_deinit(DrainRecord *record)
{
        json_struct_deinit(fields, record);
}

int drain_read(Job *j, const char *storage, DrainRecord *ret, struct storaged_error *err)
{
        AUTO_JSON *stored = NULL;
        int r;

        TRY(job_record_read(j, &drain_record_kind, storage, &stored, err));
        if (!stored)
                return 0;
        r = drain_record_from_json(stored, ret);
        if (r == -EBADMSG)
                return record_damaged(&job_get_core(j)->paths, &drain_record_kind, storage, err);
        return r < 0 ? error_oom(err) : 0;
}

static int store_record(Job *j, const ClusterLock *lock, const DrainRecord *record, struct storaged_error *err)
{
        AUTO_JSON *o = json_checked(drain_record_to_json(record));

        assert(lock && record->state != DRAIN_UNRECORDED && str_eq(record->upid, job_get_upid(j)));
        return job_record_write(j, &drain_record_kind, record->storage, o, lock, err);
}

static int check_owner(Job *j, const Drain *d, const char *upid, struct storaged_error *err)
{
        AUTO(drain_record_deinit) DrainRecord now = { 0 };

        TRY(drain_read(j, d->storage, &now, err));
        if (str_eq(now.upid, upid))
                return 0;
        if (!now.upid)
                return error_set(err, -ESRCH,
                                 MSG(DRAIN_STORAGE_ENDED, "the drain of storage '%s' was ended by another command"),
                                 d->storage);
        return error_set(err, -ESRCH,
                         MSG(DRAIN_STORAGE_NOW_BELONGS_TASK, "the drain of storage '%s' now belongs to task %s"),
                         d->storage, now.upid);
}

int drain_check_owner(Job *j, const Drain *d, struct storaged_error *err)
{
        return check_owner(j, d, job_get_upid(j), err);
}

static void unlockp(ClusterLock **lock)
{
        (void) cluster_lock_release(*lock);
}

static int take_lock(Job *j, ClusterLock **ret, struct storaged_error *err)
{
        return job_lock(j, "storaged-drains", false, LOCK_WAIT_EXPIRY_USEC, ret, err);
}

static int replace_record(Job *j, const Drain *d, const char *owner, struct storaged_error *err)
{
        AUTO(unlockp) ClusterLock *lock = NULL;

        TRY(take_lock(j, &lock, err));
        TRY(check_owner(j, d, owner, err));
        return store_record(j, lock, &d->record, err);
}

int drain_claim(Job *j, Drain *d, const char *previous, struct storaged_error *err)
{
        str_assign(&d->record.node, job_get_core(j)->node);
        str_assign(&d->record.upid, job_get_upid(j));
        d->record.state = DRAIN_RUNNING;
        d->is_begun = true;
        return replace_record(j, d, previous, err);
}

int drain_save(Job *j, const Drain *d, struct storaged_error *err)
{
        return replace_record(j, d, job_get_upid(j), err);
}

static int set_disabled(Job *j, const Drain *d, bool is_disabled, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        struct storaged_pair pair = { .key = "disable", .value = is_disabled ? "1" : "0" };
        DefinitionChange change = { .id = d->storage, .pairs = &pair, .n_pairs = 1, .user = d->record.user };
        JobCall *call;

        if (!s || s->is_disabled == is_disabled)
                return 0;
        call = job_call_new(j, err, "%s storage '%s'", is_disabled ? "disabling" : "enabling", d->storage);
        if (!call)
                return err->code;
        definition_update(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

int drain_finish(Job *j, Drain *d, struct storaged_error *err)
{
        AUTO(unlockp) ClusterLock *lock = NULL;

        TRY(take_lock(j, &lock, err));
        TRY(drain_check_owner(j, d, err));
        d->record.is_emptied = true;
        TRY(store_record(j, lock, &d->record, err));
        (void) fault_point("drain.emptied");
        TRY(set_disabled(j, d, true, err));
        (void) fault_point("drain.disabled");
        return job_record_remove(j, &drain_record_kind, d->storage, lock, err);
}

int drain_reopen(Job *j, const Drain *d, struct storaged_error *err)
{
        AUTO(unlockp) ClusterLock *lock = NULL;

        TRY(take_lock(j, &lock, err));
        TRY(job_read_config(j, err));
        TRY(set_disabled(j, d, false, err));
        return job_record_remove(j, &drain_record_kind, d->storage, lock, err);
}
