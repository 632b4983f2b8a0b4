/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Actions on a Ceph cluster. The plugin gets the caller's parameters, then the connection of the storage that the
 * caller names, and, as only storage.cfg knows it, which storages use which pool.
 */
#include "modules/ceph/ceph.h"

#include <errno.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/message.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/secret.h"
#include "core/storage/action.h"
#include "modules/ceph/clusters.h"
#include "wire/json.h"

/* The first value of a key counts. */
static int add_new(Pairs *p, const char *key, const char *value)
{
        return pairs_get(p, key) ? 0 : pairs_add(p, key, value);
}

static int add_connection(Core *c, Pairs *p, const StorageConfig *s)
{
        static const char *const keys[] = { "monhost", "username" };
        AUTO(freep) char *keyring = NULL;
        int r = 0;

        for (size_t i = 0; i < 2 && r >= 0; i++)
                if (storage_config_get(s, keys[i]))
                        r = add_new(p, keys[i], storage_config_get(s, keys[i]));
        if (r >= 0)
                r = secret_path(&c->paths, s->type_name, s->id, "keyring", &keyring);
        return r >= 0 ? add_new(p, "keyring", keyring) : r;
}

bool ceph_is_storage(const StorageConfig *s)
{
        return s && (str_eq(s->type_name, "rbd") || str_eq(s->type_name, "cephfs"));
}

/* Until both clusters have answered, their monitors are compared. Those in ceph.conf may be any. */
static bool is_same_cluster(const Core *c, const StorageConfig *s, const Pairs *p, const char *fsid)
{
        const char *theirs = storage_config_get(s, "monhost"), *ours = pairs_get(p, "monhost");
        const char *their_fsid = ceph_clusters_find_fsid(ceph_clusters_get(c), theirs);
        const char *our_fsid = fsid ?: ceph_clusters_find_fsid(ceph_clusters_get(c), ours);

        if (our_fsid && their_fsid)
                return str_eq(our_fsid, their_fsid);
        return !ours || !theirs || str_eq(ours, theirs);
}

int ceph_get_storages(Core *c, const Pairs *p, const char *fsid, const char *pool, StrBuf *ret)
{
        static const char *const keys[] = { "pool", "data-pool" };

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (!str_eq(s->type_name, "rbd") || !is_same_cluster(c, s, p, fsid))
                        continue;
                for (size_t k = 0; k < 2; k++) {
                        const char *name = storage_config_get(s, keys[k]);

                        if (!name && k == 0)
                                name = "rbd"; /* the type's default */
                        if (name && pool && str_eq(name, pool))
                                strbuf_addf(ret, "%s%s", ret->len ? ", " : "", s->id);
                        else if (name && !pool)
                                strbuf_addf(ret, "%s%s=%s", ret->len ? " " : "", s->id, name);
                }
        }
        return strbuf_error(ret);
}

int ceph_get_args(Core *c, Pairs *p, const CephCall *call, struct storaged_error *err)
{
        const StorageConfig *s = call->storage ? config_find(c->config, call->storage) : NULL;
        int r = 0;

        if (call->storage && !ceph_is_storage(s))
                return error_set_param(err, s ? -EINVAL : -ENOENT, "storage",
                                       s ? MSG(STORAGE_NOT_CEPH, "storage '%s' is not on Ceph")
                                         : PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       call->storage);
        for (size_t i = 0; i < call->n_pairs && r >= 0; i++)
                r = add_new(p, call->pairs[i].key, call->pairs[i].value);
        if (r >= 0 && s)
                r = add_connection(c, p, s);
        return r < 0 ? error_set(err, r, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), call->action) : 0;
}

static int add_storages(Core *c, Pairs *p)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int r = ceph_get_storages(c, p, NULL, NULL, &b);

        return r >= 0 && b.len > 0 ? add_new(p, "storages", b.data) : r;
}

void ceph_run(Core *c, const CephCall *call, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(pairs_deinit) Pairs p = { 0 };
        int r = ceph_get_args(c, &p, call, &err);

        if (r >= 0 && (str_eq(call->action, "ceph-health") || str_eq(call->action, "ceph-repair")) &&
            add_storages(c, &p) < 0)
                r = error_set(&err, -ENOMEM, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), call->action);
        if (r < 0) {
                fn(userdata, NULL, &err);
                return;
        }
        action_run(c,
                   &(ActionCall) { .type = "rbd",
                                   .action = call->action,
                                   .args = p.items,
                                   .n_args = p.n,
                                   .user = call->user,
                                   .is_direct = call->is_direct },
                   fn, userdata);
}

/* --- auto-repair */

static bool is_first_node(Core *c, const StorageConfig *s)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                if (members[i].is_online && storage_config_is_enabled_on(s, members[i].name))
                        return members[i].is_local;
        return true;
}

static void on_started(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata;
        if (err)
                log_warning("auto-repair: %s", err->text);
        else if (reply && json_object_is_type(reply->data, json_type_string))
                log_info("auto-repair: %s", json_object_get_string(reply->data));
}

/* Without `monhost` this node has the administrator's key of the cluster; else there is only the storage's key. */
void ceph_auto_repair(Core *c, const StorageConfig *s, const char *codes)
{
        const char *wanted = storage_config_get(s, "auto-repair"), *pool = storage_config_get(s, "pool");
        struct storaged_pair pairs[] = { { "pool-name", pool ? pool : "rbd" } };
        CephCall call = {
                .action = "ceph-repair",
                .storage = storage_config_get(s, "monhost") ? s->id : NULL,
                .pairs = pairs,
                .n_pairs = 1,
        };

        if (!wanted || !str_eq(wanted, "1") || !strstr(codes, "POOL_APP_NOT_ENABLED") || !is_first_node(c, s))
                return;
        log_full(LOG_INFO, 0, &(LogContext) { .storage = s->id }, "auto-repair: %s", codes);
        ceph_run(c, &call, on_started, NULL);
}
