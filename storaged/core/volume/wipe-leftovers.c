/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Wipes removed volumes in the background, by running the plugin's actions `wipe` and `reap`. This happens after the
 * daemon's start, after a removal that has failed or has not waited for the wipe, and once an hour. The daemon keeps no
 * list of these volumes, because the storage itself records which ones this node has removed and not yet wiped.
 */
#include "core/volume/wipe-leftovers.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/storage/storage.h"
#include "core/volume/lock.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"
#include "wire/on-remove.h"

#define DELAY_USEC (10 * USEC_PER_SEC)
#define PERIOD_USEC (3600 * USEC_PER_SEC)

bool wipe_is_wanted(const StorageConfig *s)
{
        if (!s || !s->type || !type_find_action(s->type, "wipe"))
                return false;
        return str_eq(storage_config_get(s, "saferemove"), "1") ||
               on_remove_discards(storage_config_get(s, ON_REMOVE_PROPERTY));
}

static int on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        const ClusterLock *lock = ((const JobCall *) userdata)->place;

        (void) question;
        if (!lock)
                return 0;
        TRY(cluster_lock_check(lock, err));
        return cluster_lock_identify(lock, ret);
}

/* Runs an action of the storage in a worker of its own. `volumes` may be NULL. */
static int act(Job *j, const char *id, const char *action, const char *volumes, StorageCall call, json_object **ret,
               struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), id, err);
        AUTO_JSON *args = TEXTS("action", action);
        json_object *params = json_ensure(args, "params", json_object_new_object);

        if (!s)
                return err->code;
        if (!params || json_add_string(params, "volumes", volumes) < 0)
                return error_oom(err);
        call.op = "act";
        call.args = args;
        call.fd = -1;
        call.ask = on_ask;
        return job_worker(j, s->type, s, &call, ret, err);
}

/* Wipes and frees a batch of a storage's removed volumes. Returns BACKGROUND_E_AGAIN if more may be left. */
static int finish(Job *j, const char *id, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *wiped = NULL;
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        const char *names;
        int r;

        if (!wipe_is_wanted(s) || !storage_config_is_usable_on(s, c->node))
                return 0;
        if (storage_get_status(c, s)->state != STORAGE_ACTIVE)
                return BACKGROUND_E_AGAIN;
        r = act(j, id, "wipe", NULL, (StorageCall) { 0 }, &wiped, err);
        names = json_object_get_string(wiped);
        if (r < 0 || !names || !names[0])
                return r;
        TRY(job_lock_volume(j, id, LOCK_STORAGE, LOCK_WAIT_LONG_USEC, &lock, err));
        r = act(j, id, "reap", names, (StorageCall) { .timeout_usec = WIPE_REAP_TIMEOUT_USEC, .userdata = lock }, NULL,
                err);
        storage_touch(c, id);
        if (r < 0)
                return r;
        log_info("storage '%s': finished the removal of %s", id, names);
        return BACKGROUND_E_AGAIN;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        const Config *config = job_get_core(j)->config;
        int result = 0;

        (void) data;
        for (size_t i = 0; config && i < config->n_storages; i++)
                if (wipe_is_wanted(config->storages[i]))
                        strlist_append(&ids, config->storages[i]->id);
        for (size_t i = 0; i < ids.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = finish(j, ids.items[i], &why);

                if (r < 0)
                        result = error_set(err, r, "%s", why.text);
                else if (result == 0)
                        result = r;
                if (r == -ECANCELED)
                        break;
        }
        return result;
}

void wipe_leftovers_soon(Core *c)
{
        background_task_reset_pause(c, &wipe_leftovers_background_task);
        background_task_schedule(c, &wipe_leftovers_background_task, DELAY_USEC);
}

const BackgroundTask wipe_leftovers_background_task = {
        .name = "finish",
        .id = "wipes",
        .wake_on = WAKE_ON_READY,
        .delay_usec = DELAY_USEC,
        .period_usec = PERIOD_USEC,
        .run = run,
        .retry_first_usec = DELAY_USEC,
        .retry_max_usec = PERIOD_USEC,
        .failure = "can't finish the removal of a volume",
};
