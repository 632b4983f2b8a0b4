/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * /pools: sets of storages and guests that share ACLs. The name of a nested pool has slashes, so clients send it as a
 * parameter; older ones put the name in the path.
 */
#include "access/names.h"
#include "api/routes/access-api.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/guest-files.h"
#include "core/job/job.h"
#include "core/module.h"
#include "wire/json.h"

enum { POOL_ADD, POOL_MODIFY, POOL_DELETE, POOL_LIST, POOL_GET };

/* --- listing pools and their members */

static void write_ids(StrBuf *b, const Request *r, const char *key, const char *path, const StrList *ids)
{
        AUTO(strlist_deinit) StrList shown = STRLIST_INIT;

        for (size_t i = 0; i < ids->n; i++)
                if (!access_is_denied(r->core, r->user, path, ids->items[i]))
                        strlist_append(&shown, ids->items[i]);
        jsonw_add_joined(b, key, &shown);
}

static void write_properties(StrBuf *b, const Request *r, const Pool *pool)
{
        jsonw_add_string(b, "poolid", pool->record.id);
        jsonw_add_string(b, "comment", pool->record.comment);
        write_ids(b, r, "storage", "/storage", &pool->storages);
        write_ids(b, r, "vms", "/vms", &pool->guests);
}

static void write_storage(StrBuf *b, const Core *c, const StorageConfig *s)
{
        const char *node = s->nodes.n == 0 || strlist_has(&s->nodes, c->node) ? c->node : s->nodes.items[0];
        AUTO(freep) char *id = xasprintf("storage/%s/%s", node, s->id), *content = content_mask_to_text(s->contents);

        if (!content)
                b->error = -ENOMEM;
        jsonw_object_begin(b);
        jsonw_add_string(b, "id", id);
        jsonw_add_string(b, "type", "storage");
        jsonw_add_string(b, "node", node);
        jsonw_add_string(b, "storage", s->id);
        jsonw_add_string(b, "plugintype", s->type_name);
        jsonw_add_string(b, "content", content);
        jsonw_add_uint(b, "shared", s->is_shared);
        jsonw_object_end(b);
}

typedef struct Members {
        StrBuf *text;
        const StrList *guests;
        const char *type; /* only members of this type; NULL means all */
} Members;

/*
 * Writes the pool's guests to the answer. A guest's type and node are known only if it has a configuration in the
 * cluster directory.
 */
static int write_guests(Core *c, void *data, struct storaged_error *err)
{
        const Members *m = data;

        for (size_t i = 0; i < m->guests->n; i++) {
                char node[GUEST_NODE_MAX], id[32];
                const char *kind = NULL;
                uint32_t vmid;
                int n;

                if (parse_vmid(m->guests->items[i], strlen(m->guests->items[i]), &vmid) < 0)
                        continue;
                n = guests_find_node(&c->paths, GUESTS_READ, vmid, NULL, node, &kind);
                if (n < 0 && n != -ENOENT)
                        return error_set(err, n, MSG(CANNOT_LOOK_GUEST, "can't look for guest %u: %s"), vmid,
                                         fs_strerror(n));
                kind = str_eq(kind, "lxc") ? "lxc" : "qemu";
                if (n < 0 || (m->type && !str_eq(m->type, kind)))
                        continue;
                (void) snprintf(id, sizeof(id), "%s/%u", kind, vmid);
                jsonw_object_begin(m->text);
                jsonw_add_string(m->text, "id", id);
                jsonw_add_string(m->text, "type", kind);
                jsonw_add_string(m->text, "node", node);
                jsonw_add_uint(m->text, "vmid", vmid);
                jsonw_object_end(m->text);
        }
        return 0;
}

static int write_pool(Job *j, const Request *r, const Pool *pool, StrBuf *b, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList guests = STRLIST_INIT;
        Members members = { b, &guests, request_get(r, "type") };
        int n;

        jsonw_object_begin(b);
        write_properties(b, r, pool);
        jsonw_key(b, "members");
        jsonw_array_begin(b);
        for (size_t i = 0; i < pool->storages.n; i++) {
                const StorageConfig *s = config_find(r->core->config, pool->storages.items[i]);

                if (s && (!members.type || str_eq(members.type, "storage")))
                        write_storage(b, r->core, s);
        }
        for (size_t i = 0; i < pool->guests.n; i++) /* copied, because the pool may be gone after the wait */
                strlist_append(&guests, pool->guests.items[i]);
        n = guests.n > 0 ? job_in_io_thread(j, write_guests, &members, err) : 0;
        jsonw_array_end(b);
        jsonw_object_end(b);
        return n;
}

static int run_get(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        const char *id = request_get(r, "poolid");
        const Pool *pool;

        if (access_check_known(r->core, err) < 0 ||
            access_require(r->core, r->user, PRIV_POOL_AUDIT, "/pool", id, err) < 0)
                return err->code;
        pool = record_lookup(&access_get_users(r->core)->pools, "pool", "poolid", id, err);
        if (r->route->op == POOL_LIST)
                jsonw_array_begin(&b);
        if (!pool || write_pool(j, r, pool, &b, err) < 0)
                return err->code;
        if (r->route->op == POOL_LIST)
                jsonw_array_end(&b);
        return strbuf_error(&b) < 0 || json_parse(b.data, b.len, ret) < 0
                       ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"))
                       : 0;
}

static void list_pools(Request *r)
{
        const UserConfig *u = request_get_users(r);
        StrBuf b = STRBUF_INIT;

        if (!u)
                return;
        jsonw_array_begin(&b);
        for (size_t i = 0; i < u->pools.n; i++) {
                const Pool *pool = u->pools.items[i];

                if (!access_may(r->core, r->user, PRIV_POOL_AUDIT, "/pool", pool->record.id))
                        continue;
                jsonw_object_begin(&b);
                write_properties(&b, r, pool);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        request_reply_written(r, &b);
}

static void get_pools(Request *r)
{
        if (request_get(r, "poolid"))
                request_begin_job(r);
        else
                list_pools(r);
}

/* --- creating, changing and deleting pools */

static int add(UsersChange *c, struct storaged_error *err)
{
        const char *id = request_get(c->request, "poolid"), *slash = strrchr(id, '/');
        char parent[ACL_PATH_MAX];
        Pool *pool;

        if (!pool_id_is_valid(id))
                return error_set_param(err, -EINVAL, "poolid",
                                       "invalid pool name '%s': " MSG(UP_THREE_LEVELS_SEPARATED, NAME_RULE
                                                                      ", in up to three levels separated by '/'"),
                                       id);
        if (records_find(&c->users->pools, id))
                return error_set_param(err, -EEXIST, "poolid", MSG(POOL_ALREADY_EXISTS, "pool '%s' already exists"),
                                       id);
        (void) snprintf(parent, sizeof(parent), "%.*s", slash ? (int) (slash - id) : 0, id);
        if (slash && !record_lookup(&c->users->pools, "parent pool", "poolid", parent, err))
                return -ENOENT;
        pool = records_ensure(&c->users->pools, id, sizeof(*pool));
        if (!pool)
                return -ENOMEM;
        request_copy_text(c->request, "comment", &pool->record.comment);
        return 0;
}

static int check_new_storage(const UsersChange *c, const char *id, struct storaged_error *err)
{
        if (!config_find(c->request->core->config, id))
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), id);
        return 0;
}

/*
 * Takes a guest out of its present pool, because a guest is in one pool at most. We don't require the guest to have a
 * configuration file, because libvirt guests have none in the cluster directory.
 */
static int release_guest(const UsersChange *c, const char *id, struct storaged_error *err)
{
        const Request *r = c->request;

        if (!guest_id_is_valid(id))
                return error_set_param(
                        err, -EINVAL, "vms",
                        MSG(INVALID_GUEST_ID, "invalid guest id '%s': use letters, digits, '.', '_' and '-'"), id);
        for (size_t i = 0; i < c->users->pools.n; i++) {
                Pool *other = c->users->pools.items[i];

                if (!strlist_has(&other->guests, id))
                        continue;
                if (!params_get_bool(&r->params, "allow-move", false))
                        return error_set_param(
                                err, -EINVAL, "vms",
                                MSG(GUEST_POOL_SET_ALLOW_MOVE, "guest %s is in pool '%s': set allow-move to move it"),
                                id, other->record.id);
                if (access_require(r->core, r->user, PRIV_POOL_ALLOCATE, "/pool", other->record.id, err) < 0)
                        return -EACCES;
                (void) members_set(&other->guests, id, false); /* removing can't fail */
        }
        return 0;
}

typedef struct MemberKind {
        const char *param, *path;
        Privileges allocate;
        int (*prepare)(const UsersChange *c, const char *id, struct storaged_error *err);
} MemberKind;

/*
 * Adds or removes members of a pool. The caller needs the right to grant access to each of them, because the pool's
 * ACLs apply to its members.
 */
static int set_members(const UsersChange *c, const MemberKind *kind, StrList *members, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        const Request *r = c->request;
        bool joins = !params_get_bool(&r->params, "delete", false);

        TRY(request_get_words(r, kind->param, &ids));
        for (size_t i = 0; i < ids.n; i++) {
                const char *id = ids.items[i];

                TRY(access_require(r->core, r->user, PRIV_PERMISSIONS_MODIFY | kind->allocate, kind->path, id, err));
                if (joins && str_eq(kind->path, "/vms") && guest_id_is_valid(id))
                        TRY(MODULE_CALL(bind_rights, 0, c->job, c->users, r->user, id, err));
                if (strlist_has(members, id) == joins)
                        return error_set_param(err, -EINVAL, kind->param, "'%s' is %s a member of pool '%s'", id,
                                               joins ? "already" : "not", request_get(r, "poolid"));
                if (joins)
                        TRY(kind->prepare(c, id, err));
                TRY(members_set(members, id, joins));
        }
        return 0;
}

static int modify(UsersChange *c, struct storaged_error *err)
{
        static const MemberKind guests = { "vms", "/vms", PRIV_VM_ALLOCATE, release_guest };
        static const MemberKind storages = { "storage", "/storage", PRIV_DATASTORE_ALLOCATE, check_new_storage };
        Pool *pool = record_lookup(&c->users->pools, "pool", "poolid", request_get(c->request, "poolid"), err);

        if (!pool)
                return -ENOENT;
        TRY(set_members(c, &guests, &pool->guests, err));
        TRY(set_members(c, &storages, &pool->storages, err));
        request_copy_text(c->request, "comment", &pool->record.comment);
        return 0;
}

/*
 * Returns the name of something in the pool: a guest, an existing storage or a nested pool. Returns NULL if the pool is
 * empty.
 */
static const char *find_content(const UsersChange *c, const Pool *pool)
{
        for (size_t i = 0; i < pool->storages.n; i++)
                if (config_find(c->request->core->config, pool->storages.items[i]))
                        return pool->storages.items[i];
        for (size_t i = 0; i < c->users->pools.n; i++) {
                const Record *other = c->users->pools.items[i];
                const char *rest = str_skip(other->id, pool->record.id);

                if (rest && rest[0] == '/')
                        return other->id;
        }
        return pool->guests.n > 0 ? pool->guests.items[0] : NULL;
}

static int erase(UsersChange *c, struct storaged_error *err)
{
        const char *id = request_get(c->request, "poolid"), *content;
        const Pool *pool = record_lookup(&c->users->pools, "pool", "poolid", id, err);

        if (!pool)
                return -ENOENT;
        content = find_content(c, pool);
        if (content)
                return error_set_param(err, -EBUSY, "poolid",
                                       MSG(POOL_NOT_EMPTY, "pool '%s' is not empty: remove '%s' from it first"), id,
                                       content);
        users_remove_pool(c->users, id);
        return 0;
}

static int change_pool(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        static const users_change_fn changes[] = { [POOL_ADD] = add, [POOL_MODIFY] = modify, [POOL_DELETE] = erase };

        return job_change_users(j, r, changes[r->route->op], ret, err);
}

static int permit_change(const Request *r, struct storaged_error *err)
{
        return access_require(r->core, r->user, PRIV_POOL_ALLOCATE, "/pool", request_get(r, "poolid"), err);
}

static const char *const types[] = { "qemu", "lxc", "storage", NULL };

#define POOLID(flags_)       \
        { .name = "poolid",  \
          .flags = (flags_), \
          .max_length = 255, \
          .description = "Name of the pool; OUTER/INNER for a nested one." }
#define TYPE { .name = "type", .type = PARAM_ENUM, .values = types, .description = "Only members of this type." }
#define CHANGES                                                                                          \
        COMMENT_PARAM, WORDS_PARAM("vms", "Guests to add."), WORDS_PARAM("storage", "Storages to add."), \
                FLAG_PARAM("delete", "Remove these members instead."),                                   \
                FLAG_PARAM("allow-move", "Take guests out of their current pool.")

static const ParamSpec list_params[] = { POOLID(0), TYPE, { 0 } };
static const ParamSpec add_params[] = { POOLID(PARAM_REQUIRED), COMMENT_PARAM, { 0 } };
static const ParamSpec modify_params[] = { POOLID(PARAM_REQUIRED), CHANGES, { 0 } };
static const ParamSpec delete_params[] = { POOLID(PARAM_REQUIRED), { 0 } };
static const ParamSpec get_one_params[] = { TYPE, { 0 } };
static const ParamSpec modify_one_params[] = { CHANGES, { 0 } };

#define ALLOCATE PERMIT_IF(permit_change, "/pool/{poolid}: Pool.Allocate")
#define ALLOCATE_ONE PERMIT("/pool/{poolid}", PRIV_POOL_ALLOCATE)
#define MODIFY_TEXT "Changes a pool. Adding or removing a member needs the right to change its ACLs."

const Route pool_routes[] = {
        { "GET", "/pools", list_params, .op = POOL_LIST, .permission = PERMIT_FILTERED,
          .description = "Resource pools, or one of them with its members.", .handler = get_pools,
          .job = { "pool", "{poolid}", run_get } },
        { "POST", "/pools", add_params, .op = POOL_ADD, .permission = ALLOCATE, .description = "Adds a pool.",
          .job = USERS_JOB(change_pool) },
        { "PUT", "/pools", modify_params, .op = POOL_MODIFY, .permission = ALLOCATE, .description = MODIFY_TEXT,
          .job = USERS_JOB(change_pool) },
        { "DELETE", "/pools", delete_params, .op = POOL_DELETE, .permission = ALLOCATE,
          .description = "Deletes an empty pool.", .job = USERS_JOB(change_pool) },
        { "GET", "/pools/{poolid}", get_one_params, .op = POOL_GET,
          .permission = PERMIT("/pool/{poolid}", PRIV_POOL_AUDIT), .description = "A pool with its members.",
          .job = { "pool", "{poolid}", run_get } },
        { "PUT", "/pools/{poolid}", modify_one_params, .op = POOL_MODIFY, .permission = ALLOCATE_ONE,
          .description = MODIFY_TEXT, .job = USERS_JOB(change_pool) },
        { "DELETE", "/pools/{poolid}", .op = POOL_DELETE, .permission = ALLOCATE_ONE,
          .description = "Deletes an empty pool.", .job = USERS_JOB(change_pool) },
        { 0 },
};
