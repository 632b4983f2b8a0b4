/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/fencing/login.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "core/record-kinds.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/step.h"
#include "wire/config/coroconf.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define INSTALL_ACTION "fence-installer"
#define LOCK_NAME "storaged-fence-login"

bool fence_login_is_offered(const StorageConfig *s)
{
        return fencing_step_is_offered(s, INSTALL_ACTION);
}

static int check_storage(const Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        if (fence_login_is_offered(s))
                return node_check_quorum(c, NULL, err);
        if (fencing_step_is_offered(s, "fence"))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(FENCING_NEEDS_NO_SETUP, "storages of type %s fence without a setup"),
                                       s->type_name);
        return error_set_param(err, -EINVAL, "storage",
                               MSG(STORAGES_TYPE_CANNOT_FENCE_NODE, "storages of type %s can't fence a node"),
                               s->type_name);
}

int job_fence_login_prepare(Job *j, const char *storage, const char *server_path, json_object **ret,
                            struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *params = JSON_OBJECT(J_STRING("cluster", membership_get_name(c->members) ?: c->node),
                                        J_STRING("server-path", server_path));

        TRY(check_storage(c, storage, err));
        return job_fencing_step(j, &(FencingStep) { c->node, storage, INSTALL_ACTION, params }, ret, err);
}

/* --- replacing a login's key */

/*
 * Counts the nodes that were ever removed. A node is listed there only after it has left Corosync, so it can't read a
 * key that is stored afterwards.
 */
static int count_removals(Job *j, uint64_t *ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(job_record_read_text(j, &removed_nodes_record_kind, NULL, &text, err));
        *ret = 0;
        for (const char *p = text; p && *p; p++)
                *ret += *p == '\n';
        return 0;
}

typedef struct KeyState {
        json_object *record; /* NULL if the storage has no login */
        uint64_t n_removals;
        bool is_exposed;     /* a node was removed after the key was stored */
        bool has_older_keys; /* the server may still accept the keys that this one has replaced */
} KeyState;

static void key_state_deinit(KeyState *s)
{
        json_object_put(s->record);
}

static int read_key_state(Job *j, const char *storage, KeyState *ret, struct storaged_error *err)
{
        TRY(job_record_read(j, &fence_login_record_kind, storage, &ret->record, err));
        if (!ret->record)
                return 0;
        TRY(count_removals(j, &ret->n_removals, err));
        ret->is_exposed = json_get_uint(ret->record, "removals", 0) != ret->n_removals;
        ret->has_older_keys = json_get_bool(ret->record, "has-older-keys", false);
        return 0;
}

/* Returns 1 if the storage's server accepts a key that it should not, or 0. */
static int needs_key_change(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(key_state_deinit) KeyState s = { 0 };

        TRY(read_key_state(j, storage, &s, err));
        return s.is_exposed || s.has_older_keys;
}

/* The storage may have been removed, along with its login, while the job was waiting for the server. */
static int write_login(Job *j, const char *storage, json_object *record, const ClusterLock *lock,
                       struct storaged_error *err)
{
        TRY(check_storage(job_get_core(j), storage, err));
        return job_record_write(j, &fence_login_record_kind, storage, record, lock, err);
}

static int store_new_key(Job *j, const char *storage, KeyState *s, const char *key, const ClusterLock *lock,
                         struct storaged_error *err)
{
        JSON_SET(s->record, J_STRING("key", key), J_UINT("removals", s->n_removals), J_BOOL01("has-older-keys", true));
        return write_login(j, storage, s->record, lock, err);
}

static int renew_key(Job *j, const char *storage, KeyState *s, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(job_fencing_step(j, &(FencingStep) { job_get_core(j)->node, storage, "fence-renew-key" }, &answer, err));
        if (!json_get_string(answer, "key"))
                return error_set(err, -EBADMSG, MSG(SERVER_SENT_NO_KEY, "the server has not answered with a key"));
        return store_new_key(j, storage, s, json_get_string(answer, "key"), lock, err);
}

static int revoke_older_keys(Job *j, const char *storage, KeyState *s, const ClusterLock *lock,
                             struct storaged_error *err)
{
        TRY(job_fencing_step(j, &(FencingStep) { job_get_core(j)->node, storage, "fence-revoke-keys" }, NULL, err));
        json_object_object_del(s->record, "has-older-keys");
        return write_login(j, storage, s->record, lock, err);
}

static int change_key(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(key_state_deinit) KeyState s = { 0 };

        if (TRY(needs_key_change(j, storage, err)) == 0)
                return 0;
        TRY(job_lock(j, LOCK_NAME, false, LOCK_WAIT_EXPIRY_USEC, &lock, err));
        TRY(read_key_state(j, storage, &s, err));
        if (!s.is_exposed && !s.has_older_keys) /* another node has done it */
                return 0;
        if (s.is_exposed)
                TRY(renew_key(j, storage, &s, lock, err));
        TRY(revoke_older_keys(j, storage, &s, lock, err));
        log_info("replaced the key for fencing on the server of storage '%s'", storage);
        return 0;
}

/* Lists the storages that may have a login which this node uses. A disabled one takes part in fences, too. */
static void list_storages(const Core *c, StrList *ret)
{
        for (size_t i = 0; c->config && i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (fence_login_is_offered(s) && (s->nodes.n == 0 || strlist_has(&s->nodes, c->node)))
                        strlist_append(ret, s->id);
        }
}

static int change_keys(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r = 0;

        (void) data;
        list_storages(job_get_core(j), &storages);
        for (size_t i = 0; r != -ECANCELED && i < storages.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (change_key(j, storages.items[i], &why) < 0)
                        r = error_quote(err, why.code, &why,
                                        PUBLIC_MSG(ON_STORAGE, "storage '%s': %.900s", storage, reason),
                                        storages.items[i], why.text);
        }
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        (void) e;
        list_storages(c, &storages);
        if (storages.n > 0 && membership_is_quorate(c->members))
                background_task_schedule(c, &fence_login_background_task, USEC_PER_SEC);
}

const BackgroundTask fence_login_background_task = {
        .name = "fencing",
        .id = "logins",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .files = WATCHED_FILES("priv/storaged/removed-nodes", "priv/storaged/fence-logins*"),
        .on_event = on_event,
        .run = change_keys,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 320 * USEC_PER_SEC,
        .failure = "can't replace the key for fencing yet",
};

void fence_login_report_old_keys(Problems *list)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the dry run of a fence reports a damaged login */
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        list_storages(list->core, &storages);
        VEC_EACH (id, &storages)
                if (needs_key_change(list->job, *id, &ignored) > 0)
                        problem_add(list,
                                    &(Problem) { "FENCE_KEY_OUTDATED", SEVERITY_WARNING, .storage = *id,
                                                 .remedy = MSG(RESTORE_SSH_OR_PREPARE,
                                                               "let the nodes reach the server by SSH, or run `pvesm "
                                                               "fencing prepare` for the storage again") },
                                    MSG(FENCE_KEY_OUTDATED, "the server still accepts a key for fencing that a removed "
                                                            "node may know"));
}

/* --- storing and removing a login */

int job_fence_login_store(Job *j, const char *storage, const FenceLogin *login, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(key_state_deinit) KeyState s = { 0 };

        TRY(check_storage(job_get_core(j), storage, err));
        if (!coroconf_is_address(login->host))
                return error_set_param(err, -EINVAL, "host", MSG(INVALID_ADDRESS, "invalid address '%s'"), login->host);
        TRY(job_lock(j, LOCK_NAME, false, LOCK_WAIT_EXPIRY_USEC, &lock, err));
        TRY(count_removals(j, &s.n_removals, err));
        s.record = JSON_OBJECT(J_STRING("host", login->host), J_UINT("port", login->port),
                               J_STRING("host-keys", login->host_keys));
        TRY(store_new_key(j, storage, &s, login->key, lock, err));
        if (revoke_older_keys(j, storage, &s, lock, &why) < 0) /* the background task tries again */
                log_warning("can't revoke the older keys for fencing on storage '%s' yet: %s", storage, why.text);
        return 0;
}

void fence_login_remove(const Paths *p, const char *storage, const Fence *fence)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (record_remove(p, &fence_login_record_kind, storage, fence, &why) < 0)
                log_warning("%s", why.text);
}
