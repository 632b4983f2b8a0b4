/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frees the space of hidden volumes in the background: those that wait to be wiped, and those whose creation was
 * interrupted. This happens after the daemon's start, after an operation that has failed or has not waited for its
 * wipe, when the members change, and once an hour. The daemon keeps no list of these volumes, because the storage
 * itself records which node works on each.
 */
#include "core/volume/wipe-leftovers.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "core/nodes/proof.h"
#include "core/storage/storage.h"
#include "core/volume/lock.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/on-remove.h"

#define DELAY_USEC (10 * USEC_PER_SEC)
#define RETRY_MAX_USEC (300 * USEC_PER_SEC)
#define PERIOD_USEC (3600 * USEC_PER_SEC)

bool wipe_is_wanted(const StorageConfig *s)
{
        if (!s || !s->type || !type_find_action(s->type, "wipe"))
                return false;
        return str_eq(storage_config_get(s, "saferemove"), "1") ||
               on_remove_discards(storage_config_get(s, ON_REMOVE_PROPERTY));
}

bool wipe_may_have_leftovers(const StorageConfig *s)
{
        return s && s->type && type_find_action(s->type, "leftovers");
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

/* Runs an action of the storage in a worker of its own. `key` may be NULL. */
static int act(Job *j, const char *id, const char *action, const char *key, const char *value, StorageCall call,
               json_object **ret, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), id, err);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("action", action));
        json_object *params = json_ensure(args, "params", json_empty_object);

        if (!s)
                return err->code;
        if (key)
                JSON_SET(params, J_STRING(key, value));
        call.op = "act";
        call.args = args;
        call.fd = -1;
        call.ask = on_ask;
        return job_worker(j, s->type, s, &call, ret, err);
}

static int act_under_lock(Job *j, const char *id, const char *action, const char *key, const char *value,
                          struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        int r;

        TRY(job_lock_volume(j, id, LOCK_STORAGE, LOCK_WAIT_LONG_USEC, &lock, err));
        r = act(j, id, action, key, value, (StorageCall) { .timeout_usec = WIPE_REAP_TIMEOUT_USEC, .userdata = lock },
                NULL, err);
        storage_touch(job_get_core(j), id);
        return r;
}

/* Wipes and frees a batch of a storage's removed volumes. */
static int wipe_batch(Job *j, const char *id, struct storaged_error *err)
{
        AUTO_JSON *wiped = NULL;
        const char *names;

        TRY(act(j, id, "wipe", NULL, NULL, (StorageCall) { 0 }, &wiped, err));
        names = json_object_get_string(wiped);
        if (!names || !names[0])
                return 0;
        TRY(act_under_lock(j, id, "reap", "volumes", names, err));
        log_info("storage '%s': finished the removal of %s", id, names);
        return 0;
}

/*
 * Returns 1 if the node's processes have ended. A fence is not enough: some arrays accept discards from a fenced node,
 * and those would hit the next owner of the space.
 */
static int is_off(Job *j, const char *id, const char *node, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        const bool has_quorum = membership_is_cluster(c->members) && membership_is_quorate(c->members);
        ProofQuestion q = { node, id };
        int proof;

        if (!s || !s->is_shared || !has_quorum)
                return 0;
        if (!membership_find(c->members, node) && node_check_no_member(c, node, &ignored) == 0)
                q.word = WORD_OFF;
        proof = TRY(job_proof_find(j, &q, err));
        return proof == PROOF_POWER_OFF || proof == PROOF_DECLARED_OFF;
}

static int adopt_from_lost_nodes(Job *j, const char *id, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList seen = STRLIST_INIT;

        JSON_EACH (row, rows) {
                const char *node = json_get_string(row, "node") ?: "";

                if (json_get(row, "work") || str_eq(node, job_get_core(j)->node) || strlist_has(&seen, node))
                        continue;
                strlist_append(&seen, node);
                if (!TRY(is_off(j, id, node, err)))
                        continue;
                TRY(act_under_lock(j, id, "adopt", "lost-node", node, err));
                log_info("storage '%s': took over the unfinished volumes of node '%s', which is off", id, node);
                wipe_leftovers_soon(job_get_core(j));
        }
        return 0;
}

/* Returns BACKGROUND_E_AGAIN if leftovers may remain. */
static int finish(Job *j, const char *id, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("action", "leftovers")), *rows = NULL;
        const StorageCall list = { .op = "act", .args = args, .fd = -1, .timeout_usec = WIPE_REAP_TIMEOUT_USEC };
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);

        if (!wipe_may_have_leftovers(s) || !storage_config_is_usable_on(s, c->node))
                return 0;
        if (storage_get_status(c, s)->state != STORAGE_ACTIVE)
                return BACKGROUND_E_AGAIN;
        if (!json_ensure(args, "params", json_empty_object))
                return error_oom(err);
        TRY(job_storage(j, s, &list, &rows, err));
        if (json_find_row(rows, "work", "clean-up"))
                TRY(act_under_lock(j, id, "clean-up", NULL, NULL, err));
        if (json_find_row(rows, "work", "wipe"))
                TRY(wipe_batch(j, id, err));
        TRY(adopt_from_lost_nodes(j, id, rows, err));
        return json_count_rows(rows) > 0 ? BACKGROUND_E_AGAIN : 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        const Config *config = job_get_core(j)->config;
        int result = 0;

        (void) data;
        for (size_t i = 0; config && i < config->n_storages; i++)
                if (wipe_may_have_leftovers(config->storages[i]))
                        strlist_append(&ids, config->storages[i]->id);
        for (size_t i = 0; i < ids.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = finish(j, ids.items[i], &why);

                if (r < 0)
                        result = error_quote(err, r, &why, "%s", why.text);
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
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .delay_usec = DELAY_USEC,
        .period_usec = PERIOD_USEC,
        .run = run,
        .retry_first_usec = DELAY_USEC,
        .retry_max_usec = RETRY_MAX_USEC,
        .failure = "can't finish the removal of a volume",
};
