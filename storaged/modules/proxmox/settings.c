/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Saves a copy of the storage settings that Proxmox VE may delete from storage.cfg, and reports those that vanish.
 *
 * A vanished setting is not put back automatically, because an administrator may have deleted its line with an editor.
 * It stays in the copy, and is reported until it is restored or the copy is deleted.
 *
 * When our `pvesm` or that of Proxmox VE deletes a setting, it also takes the setting out of the copy. Both do so under
 * the lock of storage.cfg, and this file takes the same lock to write a copy (decision 0061).
 */
#include "modules/proxmox/settings.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/shell.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/job/record.h"
#include "modules/proxmox/module-state.h"
#include "modules/proxmox/record-kinds.h"
#include "modules/proxmox/settings-rules.h"
#include "wire/json-literal.h"

#define CONFIG_LOCK "file-storage_cfg"
#define LOCK_WAIT_USEC (60 * USEC_PER_SEC)
/* The interval at which the saved copies of settings are read again, because pmxcfs does not report their deletion. */
#define REREAD_USEC (60 * USEC_PER_SEC)

/* The result of comparing all storage definitions with the saved copies of their settings. */
typedef struct Comparison {
        /* Maps a storage id to the new copy of its settings, or to null if the copy is to be removed. */
        json_object *outdated;
        json_object *lost; /* by storage: the command that restores its settings */
} Comparison;

static void comparison_deinit(Comparison *comparison)
{
        json_object_put(TAKE(comparison->outdated));
        json_object_put(TAKE(comparison->lost));
}

static int compare_storage(const char *id, const StorageConfig *s, json_object *old, Comparison *comparison)
{
        AUTO(strbuf_deinit) StrBuf command = STRBUF_INIT;
        AUTO_JSON *copy = NULL;

        if (settings_copy_update(s, old, &copy) < 0)
                return -ENOMEM;
        if (copy && settings_copy_format_restore(id, s, copy, &command)) {
                if (strbuf_error(&command) < 0)
                        return -ENOMEM;
                JSON_SET(comparison->lost, J_STRING(id, command.data));
        }
        if (json_object_equal(copy, old))
                return 0;
        return json_object_object_add(comparison->outdated, id, TAKE(copy)) < 0 ? -ENOMEM : 0;
}

static int compare_config(const Config *config, const RecordList *copies, Comparison *comparison)
{
        AUTO_JSON *seen = json_empty_object();

        for (size_t i = 0; i < copies->n; i++) {
                const RecordEntry *copy = &copies->items[i];

                JSON_SET(seen, J_BOOL01(copy->name, true));
                if (compare_storage(copy->name, config_find(config, copy->name), copy->data, comparison) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];

                if (!json_get(seen, s->id) && compare_storage(s->id, s, NULL, comparison) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int job_compare(Job *j, Comparison *comparison, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList copies = { 0 };
        const Config *config;

        TRY(job_record_list(j, &pve_settings_record_kind, &copies, err));
        TRY(job_read_config(j, err));

        /*
         * Skip the comparison if the file is not a valid storage.cfg, because it then says nothing about the storages.
         */
        config = job_get_core(j)->config;
        if (config->foreign)
                return error_set(err, -EBADMSG, "%s", config->foreign);
        comparison_deinit(comparison);
        *comparison = (Comparison) { .outdated = json_empty_object(), .lost = json_empty_object() };
        if (!comparison->outdated || !comparison->lost || compare_config(config, &copies, comparison) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

static int job_write_copies(Job *j, Comparison *comparison, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(job_lock(j, CONFIG_LOCK, false, LOCK_WAIT_USEC, &lock, err));
        /* Compare again, because the lock's previous holder may have changed storage.cfg and the saved settings. */
        TRY(job_compare(j, comparison, err));
        json_object_object_foreach (comparison->outdated, id, copy) {
                if (copy)
                        TRY(job_record_write(j, &pve_settings_record_kind, id, copy, lock, err));
                else
                        TRY(job_record_remove(j, &pve_settings_record_kind, id, lock, err));
        }
        return 0;
}

static int update_copies(Job *j, void *data, struct storaged_error *err)
{
        AUTO(comparison_deinit) Comparison comparison = { 0 };
        Core *c = job_get_core(j);

        (void) data;
        TRY(job_compare(j, &comparison, err));
        if (json_object_object_length(comparison.outdated) > 0)
                TRY(job_write_copies(j, &comparison, err));
        json_object_put(proxmox_module_state(c)->pve_lost_settings);
        proxmox_module_state(c)->pve_lost_settings = TAKE(comparison.lost);
        return 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (pve_is_host(c))
                background_task_schedule(c, &pve_settings_background_task, 0);
}

const BackgroundTask pve_settings_background_task = {
        .name = "copy",
        .id = "settings",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG,
        .files = WATCHED_FILES("priv/storaged/settings/*"),
        .on_event = on_event,
        .period_usec = REREAD_USEC,
        .run = update_copies,
        .retry_first_usec = 2 * USEC_PER_SEC,
        .retry_max_usec = REREAD_USEC,
        .failure = "can't update the copy of the storages' settings",
};

int job_pve_settings_forget(Job *j, const char *storage, const StrList *keys, struct storaged_error *err)
{
        AUTO_JSON *copy = NULL;

        /* Schedule the background task explicitly. A change of storage.cfg would wake it, but there may be none. */
        background_task_schedule(job_get_core(j), &pve_settings_background_task, USEC_PER_SEC);
        if (!keys)
                return job_record_remove(j, &pve_settings_record_kind, storage, NULL, err);
        TRY(job_record_read(j, &pve_settings_record_kind, storage, &copy, err));
        if (!copy)
                return 0;
        for (size_t i = 0; i < keys->n; i++)
                json_object_object_del(json_get(copy, "settings"), keys->items[i]);
        return job_record_write(j, &pve_settings_record_kind, storage, copy, NULL, err);
}

static void add_problem(Problems *list, const char *id, const char *command)
{
        AUTO(freep) char *path = NULL, *quoted = NULL;
        Problem p = { "SETTINGS_LOST", SEVERITY_ERROR, .storage = id, .alarm = { "settings-lost", .is_shared = true } };

        if (record_path(&list->core->paths, &pve_settings_record_kind, id, &path) < 0)
                return;
        quoted = shell_quote(path);
        alloc_check(quoted);
        p.remedy = problem_text(list, "run `%s`; if they were deleted on purpose, run `rm %s`", command, quoted);
        problem_add(list, &p,
                    "settings of storage '%s' have vanished from storage.cfg, as they do when Proxmox VE rewrites that "
                    "file without storaged's plugin",
                    id);
}

void problems_of_pve_settings(Problems *list)
{
        if (!pve_is_host(list->core))
                return;
        if (!proxmox_module_state(list->core)->pve_lost_settings) {
                problem_undecided(list, "settings-lost", NULL);
                return;
        }
        json_object_object_foreach (proxmox_module_state(list->core)->pve_lost_settings, id, command)
                add_problem(list, id, json_object_get_string(command));
}
