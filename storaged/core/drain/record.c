/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of a drain has the request and the task that owns it, but no progress: what is left to do is what is
 * still on the storage, and each move has a journal of its own.
 */
#include "base/fault.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/drain/parts.h"
#include "core/storage/draining.h"
#include "core/storage/definition.h"
#include "core/volume/lease.h"

#define LOCK_WAIT_USEC (130 * USEC_PER_SEC) /* the lock of a dead node expires by then */
#define VERSION 1

typedef struct File {
        const char *storage;
        json_object *record;
        Fence fence;
} File;

static void unlockp(ClusterLock **lock)
{
        (void) cluster_lock_release(*lock);
}

static bool is_valid(json_object *record, const char *storage)
{
        return json_get_int(record, "version", 0) == VERSION && str_eq(json_get_string(record, "storage"), storage) &&
               json_get_string(record, "user") && json_get_string(record, "node") && json_get_string(record, "upid") &&
               json_get_string(record, "state") && json_count_rows(json_get(record, "to")) > 0;
}

static int read_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        AUTO_JSON *record = NULL;
        File *f = data;
        int r = draining_locate(c, f->storage, &path);

        if (r >= 0)
                r = record_read(path, &record);
        if (r == -EBADMSG || (r >= 0 && !is_valid(record, f->storage)))
                return error_set(
                        err, -EBADMSG,
                        "storage '%s': the record of its drain is damaged: run 'pvesm undrain %s' and drain it again",
                        f->storage, f->storage);
        if (r < 0 && r != -ENOENT)
                return error_set(err, r, "storage '%s': can't read the record of its drain: %s", f->storage,
                                 fs_strerror(r));
        f->record = TAKE(record);
        return 0;
}

int drain_read(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        File f = { .storage = storage };
        int r = job_aside(j, read_file, &f, err);

        *ret = f.record;
        return r;
}

static int read_all(Core *c, void *records, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r = str_printf(&dir, DRAINING_DIRECTORY, c->paths.priv);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                File f = { .storage = names.items[i] };

                if (!str_ends_with(f.storage, ".json"))
                        continue;
                names.items[i][strlen(f.storage) - strlen(".json")] = '\0';
                if (read_file(c, &f, NULL) >= 0 && f.record)
                        r = json_push(records, f.record);
        }
        return r < 0 && r != -ENOENT ? error_set(err, r, "can't list the drains: %s", fs_strerror(r)) : 0;
}

int drain_read_all(Job *j, json_object *records, struct storaged_error *err)
{
        return job_aside(j, read_all, records, err);
}

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        const File *f = data;
        int r = draining_locate(c, f->storage, &path);

        if (r >= 0)
                r = f->record ? record_write(path, f->record, &f->fence) : draining_remove(c, f->storage, &f->fence);
        return r < 0 ? error_set(err, r, "storage '%s': can't write the record of its drain: %s", f->storage,
                                 fs_strerror(r))
                     : 0;
}

/* record NULL: removes it. */
static int store(Job *j, const ClusterLock *lock, const char *storage, json_object *record, struct storaged_error *err)
{
        File f = { .storage = storage, .record = record };
        int r = cluster_lock_prove(lock, &f.fence, err);

        if (r >= 0)
                r = job_aside(j, write_file, &f, err);
        fence_deinit(&f.fence);
        return r;
}

static int check_owner(Job *j, const Drain *d, const char *upid, struct storaged_error *err)
{
        AUTO_JSON *now = NULL;
        int r = drain_read(j, d->storage, &now, err);

        if (r < 0 || str_eq(json_get_string(now, "upid"), upid))
                return r;
        if (!now)
                return error_set(err, -ESRCH, "the drain of storage '%s' was ended by another command", d->storage);
        return error_set(err, -ESRCH, "the drain of storage '%s' now belongs to task %s", d->storage,
                         json_get_string(now, "upid"));
}

int drain_check_owner(Job *j, const Drain *d, struct storaged_error *err)
{
        return check_owner(j, d, job_get_upid(j), err);
}

static int take_lock(Job *j, ClusterLock **ret, struct storaged_error *err)
{
        return job_lock(j, "storaged-drains", false, LOCK_WAIT_USEC, ret, err);
}

static int replace(Job *j, const Drain *d, const char *owner, struct storaged_error *err)
{
        AUTO(unlockp) ClusterLock *lock = NULL;
        int r = take_lock(j, &lock, err);

        if (r >= 0)
                r = check_owner(j, d, owner, err);
        return r < 0 ? r : store(j, lock, d->storage, d->record, err);
}

int drain_claim(Job *j, Drain *d, const char *previous, struct storaged_error *err)
{
        if (json_add_int(d->record, "version", VERSION) < 0 || json_add_string(d->record, "state", "draining") < 0 ||
            json_add_string(d->record, "node", job_get_core(j)->node) < 0 ||
            json_add_string(d->record, "upid", job_get_upid(j)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        d->is_begun = true;
        return replace(j, d, previous, err);
}

int drain_save(Job *j, const Drain *d, struct storaged_error *err)
{
        return replace(j, d, job_get_upid(j), err);
}

static int set_disabled(Job *j, const Drain *d, bool is_disabled, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        struct storaged_pair pair = { .key = "disable", .value = is_disabled ? "1" : "0" };
        DefinitionChange change = { .id = d->storage, .pairs = &pair, .n_pairs = 1, .user = d->user };
        JobCall *call;

        if (!s || s->is_disabled == is_disabled)
                return 0;
        call = job_call_new(j, err, "%s storage '%s'", is_disabled ? "disabling" : "enabling", d->storage);
        if (!call)
                return err->code;
        definition_update(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

int drain_finish(Job *j, const Drain *d, struct storaged_error *err)
{
        AUTO(unlockp) ClusterLock *lock = NULL;
        int r = take_lock(j, &lock, err);

        if (r >= 0)
                r = drain_check_owner(j, d, err);
        /* A disabled storage can't be listed, so after a crash only this says that it was found empty. */
        if (r >= 0 && json_add_bool01(d->record, "emptied", true) < 0)
                r = error_set(err, -ENOMEM, "out of memory");
        if (r >= 0)
                r = store(j, lock, d->storage, d->record, err);
        if (r < 0)
                return r;
        (void) fault_point("drain.emptied");
        r = set_disabled(j, d, true, err);
        if (r < 0)
                return r;
        (void) fault_point("drain.disabled");
        return store(j, lock, d->storage, NULL, err);
}

int drain_reopen(Job *j, const Drain *d, struct storaged_error *err)
{
        AUTO(unlockp) ClusterLock *lock = NULL;
        int r = take_lock(j, &lock, err);

        if (r >= 0)
                r = job_read_config(j, err);
        if (r >= 0)
                r = set_disabled(j, d, false, err);
        return r < 0 ? r : store(j, lock, d->storage, NULL, err);
}
