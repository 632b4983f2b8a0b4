/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/declared-local.h"

#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/record-kinds.h"

static bool has_shared_0(const StorageConfig *s)
{
        return s && !s->is_shared && storage_config_get(s, "shared");
}

/* The declaration changes what storaged does only for volume groups. */
static bool needs_record(const Core *c, const StorageConfig *s)
{
        return has_shared_0(s) && storage_get_volume_group(s) && schema_is_beside_pve(c->schema);
}

bool storage_is_declared_local(const Core *c, const StorageConfig *s)
{
        AUTO(freep) char *path = NULL;

        if (!needs_record(c, s))
                return has_shared_0(s);
        return record_path(&c->paths, &declared_local_record_kind, s->id, &path) >= 0 && fs_glance_exists(path) > 0;
}

int job_declare_local(Job *j, const char *storage, bool is_declared, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (!schema_is_beside_pve(c->schema))
                return 0;
        if (is_declared && needs_record(c, config_find(c->config, storage)))
                return job_record_write_text(j, &declared_local_record_kind, storage, "", job_get_lock(j), err);
        return job_record_remove(j, &declared_local_record_kind, storage, job_get_lock(j), err);
}

static int list_names(Core *c, void *ret, struct storaged_error *err)
{
        return record_list_names(&c->paths, &declared_local_record_kind, ret, err);
}

static int remove_outdated(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);

        (void) data;
        if (!schema_is_beside_pve(c->schema) || c->is_config_unknown || !membership_is_quorate(c->members))
                return 0;
        TRY(job_in_io_thread(j, list_names, &storages, err));
        VEC_EACH (storage, &storages) {
                if (has_shared_0(config_find(c->config, *storage)))
                        continue;
                TRY(job_read_config(j, err)); /* the record may be newer than the storage.cfg that this node has read */
                if (!has_shared_0(config_find(c->config, *storage)))
                        TRY(job_record_remove(j, &declared_local_record_kind, *storage, NULL, err));
        }
        return 0;
}

const BackgroundTask declared_local_background_task = {
        .name = "review",
        .id = "declared-local",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .run = remove_outdated,
        .failure = "can't review which storages were declared local",
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
};
