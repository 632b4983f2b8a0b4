/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences a node from an RBD storage. Normally the node is put on Ceph's blocklist, but that excludes it from the whole
 * Ceph cluster.
 *
 * If the node must keep using another pool, we instead limit the storage's Ceph user to the addresses of the other
 * nodes. In the user's caps (permissions), each grant for this storage's pools is repeated with "network ADDRESS/32".
 * Open sessions keep their old caps, so this only works for a node that has closed its images.
 *
 * We can't simply change the user's key, because the guests of the other nodes still run with the old one.
 */
#include "rbd/fencing.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common-ceph/ceph-fence.h"
#include "common-ceph/ceph-mon.h"
#include "wire/json-literal.h"

#define NETWORK " network "

/*
 * Returns true if a grant in a Ceph user's caps names exactly this storage's pool and namespace. A grant for all pools
 * or namespaces does not count, because other storages may depend on it. Ceph accepts both "pool=NAME" and "pool NAME".
 */
static bool is_for_storage(const RbdStore *s, const char *grant)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        const char *pool = "", *space = "";

        (void) strlist_split(&words, grant, " =");
        for (size_t i = 0; i + 1 < words.n; i++)
                if (str_eq(words.items[i], "pool"))
                        pool = words.items[++i];
                else if (str_eq(words.items[i], "namespace"))
                        space = words.items[++i];
        return (str_eq(pool, s->pool) || str_eq(pool, s->data_pool)) && str_eq(space, s->namespace ?: "");
}

/*
 * Splits OSD caps. `ret` gets the storage's distinct grants without their networks, and `others` the rest unchanged.
 * Returns -EINVAL if a grant of the storage has a network that is not a single address.
 */
static int split_grants(const RbdStore *s, const char *caps, StrList *ret, StrBuf *others)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;

        TRY(strlist_split(&all, caps, ",;"));
        for (size_t i = 0; i < all.n; i++) {
                char *grant = all.items[i] + strspn(all.items[i], " "), *network = strstr(grant, NETWORK);

                if (!is_for_storage(s, grant)) {
                        strbuf_addf(others, "%s%s", others->len ? ", " : "", grant);
                        continue;
                }
                if (network && !str_ends_with(network, strchr(network, ':') ? "/128" : "/32"))
                        return -EINVAL;
                if (network)
                        *network = '\0';
                if (!strlist_has(ret, grant))
                        strlist_append(ret, grant);
        }
        return 0;
}

/* Appends each grant once for each address. Without addresses, the grants are valid everywhere. */
static void join_grants(const StrList *grants, const StrList *addresses, StrBuf *to)
{
        for (size_t i = 0; i < grants->n; i++) {
                if (addresses->n == 0)
                        strbuf_addf(to, "%s%s", to->len ? ", " : "", grants->items[i]);
                for (size_t k = 0; k < addresses->n; k++)
                        strbuf_addf(to, "%s%s" NETWORK "%s/%d", to->len ? ", " : "", grants->items[i],
                                    addresses->items[k], strchr(addresses->items[k], ':') ? 128 : 32);
        }
}

static int set_caps(CephCluster *admin, const char *entity, json_object *caps, const char *osd, STORAGED_ERR)
{
        AUTO_JSON *command = json_empty_object(), *list = json_array();

        json_object_object_foreach (caps, service, text) {
                json_array_append(list, json_string(service));
                json_array_append(list, str_eq(service, "osd") ? json_object_new_string(osd) : json_object_get(text));
        }
        JSON_SET(command, J_STRING("prefix", "auth caps"), J_STRING("entity", entity), J_VALUE("caps", TAKE(list)));
        return ceph_mon_object(admin, command, NULL, err);
}

static int limit_user(CephCluster *admin, const RbdStore *s, const StrList *addresses, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList grants = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf wanted = STRBUF_INIT;
        AUTO_JSON *found = NULL;
        json_object *caps;
        char entity[256];
        const char *osd;
        bool can_split;

        (void) snprintf(entity, sizeof(entity), "client.%s", s->cluster.user);
        CEPH_WATCH(&admin->watch, CEPH_LONG_MS, ACTION_MSG(TO_CHANGE_CAPS, "change the caps of %s"), entity);
        TRY(ceph_cluster_connect(admin, err));
        TRY(ceph_mon(admin, &found, err, "auth get", "entity", entity, NULL));
        caps = json_get(ceph_json_find(found, "entity", entity), "caps");
        osd = json_get_string(caps, "osd");
        can_split = osd && !strpbrk(osd, "\"'");
        if (!can_split || split_grants(s, osd, &grants, &wanted) < 0 || grants.n == 0)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CANNOT_LIMIT_OSD_CAPS,
                                     "can't limit the OSD caps '%.400s' of %s: change them with `ceph auth caps`"),
                                 osd ? osd : "", entity);
        join_grants(&grants, addresses, &wanted);
        if (strbuf_error(&wanted) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return set_caps(admin, entity, caps, wanted.data, err);
}

static int act_on_caps(RbdStore *s, const FencingCall *f, STORAGED_ERR)
{
        AUTO(ceph_cluster_deinit) CephCluster admin = { 0 };
        AUTO(strlist_deinit) StrList addresses = STRLIST_INIT;
        bool is_undo = str_eq(f->action, "unfence");

        if (str_eq(f->action, "fence-check"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CAPS_NOT_STOP_SESSIONS_OPEN, "caps don't stop sessions that are open"));
        if (str_eq(s->cluster.user, "admin"))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(STORAGE_USES_CLIENT_ADMIN,
                            "storage '%s' uses client.admin, which can't be limited: give it a user of its own"),
                        s->cluster.storage);
        if (!is_undo || !storaged_config_get_bool(f->args, "last")) {
                TRY(fencing_get_addresses(f, "other-addresses", &addresses, err));
                if (is_undo)
                        TRY(fencing_get_addresses(f, "addresses", &addresses, err));
        }
        TRY(ceph_fence_find_admin(&s->cluster, &admin, err));
        TRY(limit_user(&admin, s, &addresses, err));
        if (is_undo)
                return 0;
        return fencing_answer(f, true, MSG(CEPH_CAPS, "Ceph caps"),
                              MSG(CLIENT_REACHES_OSDS, "client.%s reaches the OSDs only from %s"), s->cluster.user,
                              fencing_get(f, "other-addresses"));
}

/* Tests write access by removing an object that does not exist. That leaves nothing behind, even if interrupted. */
static int try_write(RbdStore *s, const FencingCall *f, STORAGED_ERR)
{
        int r;

        CEPH_WATCH(&s->cluster.watch, 3 * CEPH_SHORT_MS, ACTION_MSG(TO_TRY_WRITE_POOL, "try a write in pool '%s'"),
                   s->pool);
        r = store_open(s, err);
        if (r >= 0) {
                r = rados_remove(s->io, TRIAL_OBJECT);
                r = r < 0 && r != -ENOENT
                            ? ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_WRITE_POOL, "write to pool '%s'"), s->pool)
                            : 0;
        }
        return ceph_fence_answer_trial(f, "remove an object from the pool", r);
}

int rbdstore_fencing_act(RbdStore *s, const FencingCall *f, STORAGED_ERR)
{
        if (str_eq(f->action, "fence-try"))
                return try_write(s, f, err);
        if (storaged_config_get_bool(f->args, "keep-ceph") && !str_skip(f->action, "fence-probe"))
                return act_on_caps(s, f, err);
        {
                STORE_WATCH(s, ACTION_MSG(TO_REACH_POOL, "reach pool '%s'"), s->pool);
                TRY(store_open(s, err)); /* a new connection needs a new I/O context */
        }
        return ceph_fence_act(&s->cluster, f, err);
}
