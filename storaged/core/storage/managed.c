/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the flag file that marks a storage as managed by storaged. Only the file's existence matters, so
 * `rm` can turn management off in an emergency.
 */
#include "core/storage/managed.h"

#include <errno.h>
#include <string.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "wire/volname.h"

#define TEXT "Proxmox VE asks storaged for this storage; see storaged-leases(7).\n"

static int read_switch(const Paths *p, const char *storage)
{
        return storage_id_is_valid(storage, strlen(storage)) ? record_exists(p, &managed_record_kind, storage)
                                                             : -EINVAL;
}

int managed_get(const Paths *p, const char *storage, struct storaged_error *err)
{
        int r = read_switch(p, storage);

        return r < 0 ? error_set(err, r,
                                 "storage '%s': " MSG(CANNOT_READ_WHETHER_MANAGED,
                                                      "can't read whether it is managed: %s"),
                                 storage, fs_strerror(r))
                     : r;
}

int managed_set(const Paths *p, const char *storage, bool is_managed, const Fence *fence, struct storaged_error *err)
{
        int r = read_switch(p, storage);

        if (r >= 0 && (r > 0) != is_managed)
                r = is_managed ? record_store_text(p, &managed_record_kind, storage, TEXT, fence, NULL)
                               : record_remove(p, &managed_record_kind, storage, fence, NULL);
        return r < 0 ? error_set(err, r, "storage '%s': " MSG(CANNOT_MARK, "can't mark it as %s: %s"), storage,
                                 is_managed ? "managed" : MSG(NOT_MANAGED, "not managed"), fs_strerror(r))
                     : 0;
}

int managed_list(const Paths *p, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = record_list_names(p, &managed_record_kind, &names, NULL);

        for (size_t i = 0; r >= 0 && i < names.n; i++)
                if (storage_id_is_valid(names.items[i], strlen(names.items[i])))
                        strlist_append(ret, names.items[i]);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_STORAGES_MANAGED, "can't read which storages are managed: %s"),
                                 fs_strerror(r))
                     : 0;
}

typedef struct Switch {
        const char *storage;
        bool is_managed;
} Switch;

static int get_in_thread(Core *c, void *data, struct storaged_error *err)
{
        Switch *s = data;
        int r = managed_get(&c->paths, s->storage, err);

        s->is_managed = r > 0;
        if (r < 0)
                return r;
        return 0;
}

int job_managed_get(Job *j, const char *storage, struct storaged_error *err)
{
        Switch s = { .storage = storage };

        TRY(job_in_io_thread(j, get_in_thread, &s, err));
        return s.is_managed;
}

static int set_in_thread(Core *c, void *data, struct storaged_error *err)
{
        const Switch *s = data;

        return managed_set(&c->paths, s->storage, s->is_managed, NULL, err);
}

int job_managed_set(Job *j, const char *storage, bool is_managed, struct storaged_error *err)
{
        return job_in_io_thread(j, set_in_thread, &(Switch) { storage, is_managed }, err);
}
