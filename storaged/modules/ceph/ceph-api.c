/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * /nodes/{node}/ceph and /cluster/ceph: administration of a Ceph cluster. Paths and names are those of Proxmox VE if it
 * has such a call (status, pool); health and repair are our own. A call uses the cluster of this node's ceph.conf, or
 * that of the storage it names.
 */
#include <errno.h>
#include <time.h>

#include "access/access.h"
#include "api/details.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "api/storage-permission.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "base/vec.h"
#include "cluster/membership.h"
#include "modules/ceph/ceph.h"
#include "modules/ceph/clusters.h"
#include "modules/ceph/pool-removal.h"
#include "wire/first-seen.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/volname.h"

enum { CEPH_STATUS, CEPH_HEALTH, CEPH_REPAIR, CEPH_POOLS, CEPH_POOL_SET };

/* Parts of the path that the action knows by another name. */
static const struct storaged_pair path_params[] = {
        { "pool", "pool-name" },
        { "osdid", "name" },
        { "flag", "name" },
};

static const char *const actions[] = {
        [CEPH_STATUS] = "ceph-status", [CEPH_HEALTH] = "ceph-health",     [CEPH_REPAIR] = "ceph-repair",
        [CEPH_POOLS] = "ceph-pools",   [CEPH_POOL_SET] = "ceph-pool-set",
};

/* Collects the parameters that the action knows, under its names for them. */
static int collect(const Request *r, Pairs *ret)
{
        int n = 0;

        for (size_t i = 0; i < r->params.n && n >= 0; i++) {
                const ParamSpec *spec =
                        r->route->params ? param_spec_find(r->route->params, r->params.items[i].name) : NULL;
                struct storaged_pair pair = { spec ? spec->arg : NULL, r->params.items[i].value };

                if (pair.key && spec->type == PARAM_BOOLEAN)
                        pair.value = params_get_bool(&r->params, spec->name, false) ? "1" : "0";
                if (pair.key)
                        n = VEC_PUSH(ret, pair);
        }
        for (size_t i = 0; i < sizeof(path_params) / sizeof(path_params[0]) && n >= 0; i++) {
                const char *value = params_get(&r->params, path_params[i].key);

                if (value)
                        n = VEC_PUSH(ret, ((struct storaged_pair) { path_params[i].value, value }));
        }
        return n;
}

/* Ceph does not say since when a check fails. */
static void on_health(void *request, const Reply *reply, const struct storaged_error *err)
{
        AUTO_JSON *health = err ? NULL : json_object_get(reply->data);
        Request *r = request;

        if (!err && reply->raw && json_parse(reply->raw, reply->raw_len, &health) < 0) {
                request_fail(r, -EPROTO, NULL);
                return;
        }
        if (json_get_string(health, "fsid"))
                first_seen_update(&r->core->first_seen, json_get_string(health, "fsid"), json_get(health, "checks"),
                                  (const char *const[]) { "code", NULL }, time(NULL));
        request_on_problems(r, &(Reply) { .data = health }, err);
}

static bool is_dry_run(const Request *r)
{
        return params_get_bool(&r->params, "dry-run", false);
}

/* Without quorum nothing is changed, also not in Ceph: this node may lack the latest storage.cfg. */
static int check_may_change(const Request *r, struct storaged_error *err)
{
        return str_eq(r->method, "GET") || is_dry_run(r) ? 0 : membership_check_quorum(r->core->members, err);
}

static void run_ceph(Request *r)
{
        CephCall call = { .action = actions[r->route->op], .storage = request_get(r, "storage"), .user = r->user };
        struct storaged_error err = STORAGED_ERROR_INIT;
        Pairs pairs = { 0 };

        if (check_may_change(r, &err) < 0) {
                request_fail(r, err.code, &err);
        } else if (collect(r, &pairs) < 0) {
                request_fail(r, -ENOMEM, NULL);
        } else {
                call.pairs = pairs.items;
                call.n_pairs = pairs.n;
                call.is_direct = is_dry_run(r) && params_get_bool(&r->params, "sync", false);
                ceph_run(r->core, &call, r->route->op == CEPH_HEALTH ? on_health : request_on_reply, r);
        }
        VEC_DEINIT(&pairs);
}

static int list_clusters(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList hidden = STRLIST_INIT;

        TRY(job_ceph_clusters_update(j, err));
        VEC_EACH (access, ceph_clusters_get(r->core))
                if (*access->storage && !storage_is_visible(r, access->storage))
                        strlist_append(&hidden, access->storage);
        *ret = ceph_clusters_describe(ceph_clusters_get(r->core), &hidden);
        return 0;
}

/* Calls that only read, with the results of Proxmox VE. The path without its parameters is the name of the view. */
static void look(Request *r)
{
        static const struct {
                const char *path, *view;
        } views[] = {
                { "/cluster/ceph/flags/{flag}", "flags" },
                { "/nodes/{node}/ceph/pool/{pool}/status", "pool/status" },
                { "/nodes/{node}/ceph/osd/{osdid}/metadata", "osd/metadata" },
        };
        CephCall call = { .action = "ceph-look", .storage = request_get(r, "storage"), .user = r->user };
        const char *view = str_skip(r->route->path, "/nodes/{node}/ceph/");
        Pairs pairs = { 0 };
        int n = collect(r, &pairs);

        view = view ? view : str_skip(r->route->path, "/cluster/ceph/");
        for (size_t i = 0; i < sizeof(views) / sizeof(views[0]); i++)
                if (str_eq(views[i].path, r->route->path))
                        view = views[i].view;
        for (size_t i = 0; i < pairs.n; i++)
                if (str_eq(pairs.items[i].key, "pool-name"))
                        pairs.items[i].key = "name";
        if (n >= 0)
                n = VEC_PUSH(&pairs, ((struct storaged_pair) { "view", view }));
        if (n < 0) {
                request_fail(r, -ENOMEM, NULL);
        } else {
                call.pairs = pairs.items;
                call.n_pairs = pairs.n;
                ceph_run(r->core, &call, request_on_reply, r);
        }
        VEC_DEINIT(&pairs);
}

/* Translates Proxmox VE's "k=2,m=1,failure-domain=host" to parameters of the action. Changes `text`. */
static int collect_erasure(Pairs *pairs, char *text, struct storaged_error *err)
{
        static const struct storaged_pair known[] = { { "k", "ec-k" },
                                                      { "m", "ec-m" },
                                                      { "failure-domain", "failure-domain" } };
        char *save = NULL;

        for (char *word = strtok_r(text, ",", &save); word; word = strtok_r(NULL, ",", &save)) {
                char *value = strchr(word, '=');
                struct storaged_pair pair = { 0 };

                if (value)
                        *value++ = '\0';
                for (size_t i = 0; value && i < 3; i++)
                        if (str_eq(known[i].key, word))
                                pair = (struct storaged_pair) { known[i].value, value };
                if (!pair.key || (word[1] == '\0' && strspn(value, "0123456789") != strlen(value)) || !*pair.value ||
                    strlen(value) > 64)
                        return error_set_param(
                                err, -EINVAL, "erasure-coding",
                                MSG(INVALID_VALUE_EXPECTED_K_N_M,
                                    "invalid value '%.64s': expected k=N,m=N and optionally failure-domain=TYPE"),
                                word);
                if (VEC_PUSH(pairs, pair) < 0)
                        return -ENOMEM;
        }
        return VEC_PUSH(pairs, ((struct storaged_pair) { "pool-type", "erasure" }));
}

static void deinit_borrowed_pairs(Pairs *pairs)
{
        VEC_DEINIT(pairs);
}

static int run_create_pool(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *erasure = request_get(r, "erasure-coding");
        CephPoolCreate create = { .is_erasure = erasure != NULL };
        AUTO(freep) char *words = erasure ? xstrdup(erasure) : NULL;
        AUTO(deinit_borrowed_pairs) Pairs pairs = { 0 };

        (void) ret;
        TRY(check_may_change(r, err));
        PARAMS_DECODE(&r->params, r->route->params, CephPoolCreate, &create);
        if (!create.add_storage && params_get_bool(&r->params, "add_storages", false))
                create.add_storage = create.pool;
        TRY(collect(r, &pairs));
        if (words)
                TRY(collect_erasure(&pairs, words, err));
        if (create.add_storage && !storage_id_is_valid(create.add_storage, strlen(create.add_storage)))
                return error_set_param(
                        err, -EINVAL, "add-storage",
                        PUBLIC_MSG(STORAGE_ID_INVALID, "invalid storage id '%s': " STORAGE_ID_RULE, value, reason),
                        create.add_storage);
        create.call = (CephCall) { .action = "ceph-pool-create",
                                   .storage = request_get(r, "storage"),
                                   .pairs = pairs.items,
                                   .n_pairs = pairs.n,
                                   .user = r->user };
        return job_ceph_pool_create(j, &create, err);
}

static int permit_new_pool(const Request *r, struct storaged_error *err)
{
        if (!request_get(r, "add-storage") && !params_get_bool(&r->params, "add_storages", false))
                return 0;
        return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", NULL, err);
}

static int run_remove_pool(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(deinit_borrowed_pairs) Pairs pairs = { 0 };
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const bool is_question = str_eq(r->method, "GET");

        TRY(check_may_change(r, err));
        TRY(collect(r, &pairs));
        if (is_question)
                VEC_APPEND(&pairs, ((struct storaged_pair) { "dry-run", "1" }));
        const PoolRemoval spec = {
                .call = { "ceph-pool-destroy", request_get(r, "storage"), pairs.items, pairs.n, r->user, is_question },
                .pool = request_get(r, "pool"),
                .removes_storages = params_get_bool(&r->params, "remove_storages", false),
                .is_dry_run = is_question || is_dry_run(r),
        };
        TRY(job_ceph_pool_remove(j, &spec, &storages, err));
        if (spec.is_dry_run)
                *ret = JSON_OBJECT(J_VALUE("storages", json_array()));
        VEC_EACH (storage, &storages)
                if (spec.is_dry_run)
                        json_array_append(json_get(*ret, "storages"), json_string(*storage));
                else
                        TRY(job_forget_storage_rights(j, *storage, err));
        return 0;
}

static int permit_pool_removal(const Request *r, struct storaged_error *err)
{
        if (!params_get_bool(&r->params, "remove_storages", false))
                return 0;
        return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", NULL, err);
}

static void get_index(Request *r)
{
        static const struct {
                const char *path, *names[16];
        } all[] = {
                { "/nodes/{node}/ceph",
                  { "cfg", "clusters", "cmd-safety", "fs", "health", "log", "mds", "mgr", "mon", "osd", "pool",
                    "repair", "rules", "status" } },
                { "/nodes/{node}/ceph/cfg", { "db", "raw" } },
                { "/nodes/{node}/ceph/osd/{osdid}", { "metadata" } },
                { "/nodes/{node}/ceph/pool/{pool}", { "removal", "status" } },
                { "/cluster/ceph", { "flags", "metadata", "status" } },
        };

        for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
                if (str_eq(all[i].path, r->route->path))
                        request_reply_index(r, "name", all[i].names);
}

/* --- parameters; `arg` is the action's name for them */

#define TEXT(name_, arg_, text_) { .name = (name_), .arg = (arg_), .max_length = 255, .description = (text_) }
#define NUMBER(name_, arg_, min_, max_, text_) \
        { .name = (name_), .type = PARAM_INTEGER, .arg = (arg_), .min = (min_), .max = (max_), .description = (text_) }
/* These choose which of the node's keys is used, and where. */
#define ROOT_TEXT(name_, text_, ...)                  \
        { .name = (name_),                            \
          .flags = PARAM_ROOT,                        \
          .arg = (name_),                             \
          .description = text_ " Only for root@pam.", \
          __VA_ARGS__ }
#define CLUSTER_STORAGE          \
        { .name = "storage",     \
          .max_length = 255,     \
          .complete = "storage", \
          .description = "Storage whose Ceph cluster is used. Default: the cluster of this node's ceph.conf." }
#define CONNECTION                                                                                        \
        CLUSTER_STORAGE, ROOT_TEXT("monhost", "Monitors of the Ceph cluster.", .max_length = 255),        \
                ROOT_TEXT("username", "Ceph user without 'client.'; default: admin.", .max_length = 255), \
                ROOT_TEXT("keyring", "File with that user's key, on the node.", .complete = "file")

static const char *const application_values[] = { "rbd", "cephfs", "rgw", NULL };

#define APPLICATION(text_)              \
        { .name = "application",        \
          .type = PARAM_ENUM,           \
          .values = application_values, \
          .arg = "application",         \
          .description = (text_) }

static const ParamSpec connection_params[] = { CONNECTION, { 0 } };

static const char *const scopes[] = { "all", "versions", NULL };
static const char *const services[] = { "osd", "mon", "mds", NULL };
static const char *const safety_actions[] = { "stop", "destroy", NULL };

static const ParamSpec metadata_params[] = {
        CONNECTION,
        { .name = "scope",
          .type = PARAM_ENUM,
          .values = scopes,
          .arg = "scope",
          .description = "How much to show; default: all." },
        { 0 },
};

static const ParamSpec log_params[] = {
        CONNECTION,
        NUMBER("start", "start", 0, INT32_MAX, "First line, counted from 0."),
        NUMBER("limit", "limit", 0, INT32_MAX, "Number of lines; default: 50."),
        { 0 },
};

static const ParamSpec safety_params[] = {
        CONNECTION,
        { .name = "service",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = services,
          .arg = "service",
          .description = "Type of the daemon." },
        { .name = "id",
          .flags = PARAM_REQUIRED,
          .max_length = 128,
          .arg = "name",
          .description = "Its name or number." },
        { .name = "action",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = safety_actions,
          .arg = "action",
          .description = "What you want to do with it." },
        { 0 },
};

static const ParamSpec health_params[] = { CONNECTION, AFFECTS_PARAM, { 0 } };

static const ParamSpec repair_params[] = {
        CONNECTION,
        TEXT("name", "pool-name", "Only this pool."),
        TEXT("check", "check", "Only the health check with this code."),
        { .name = "dry-run", .type = PARAM_BOOLEAN, .arg = "dry-run", .description = "Only say what would be done." },
        { .name = "sync",
          .type = PARAM_BOOLEAN,
          .description = "With dry-run: answer with the result, without a task." },
        APPLICATION("What the pool is used for, if the pool itself does not tell."),
        { 0 },
};

static const ParamSpec create_params[] = {
        CONNECTION,
        OPTION(CephPoolCreate, pool, "name", PARAM_STRING, "Name of the new pool.", .flags = PARAM_REQUIRED,
               .max_length = 128, .arg = "pool-name"),
        APPLICATION("What it is used for; default: rbd."),
        NUMBER("size", "size", 1, 10, "Copies of each object."),
        NUMBER("min_size", "min-size", 1, 10, "Copies that must be available for writing."),
        NUMBER("pg_num", "pg-num", 1, 65536, "Placement groups."),
        { .name = "erasure-coding",
          .max_length = 255,
          .description = "k=N,m=N[,failure-domain=TYPE]: stores data in an additional erasure coded pool NAME-data." },
        { .name = "add_storages",
          .type = PARAM_BOOLEAN,
          .description = "Also add a storage with the name of the pool." },
        OPTION(CephPoolCreate, add_storage, "add-storage", PARAM_STRING, "Also add a storage with this id.",
               .max_length = 255),
        OPTION(CephPoolCreate, content, "content", PARAM_STRING, "What that storage may hold.", .flags = PARAM_LIST,
               .complete = "images rootdir"),
        TEXT("client", "client", "Also create this Ceph user for the pool."),
        { 0 },
};

static const ParamSpec set_params[] = {
        CONNECTION,
        NUMBER("size", "size", 1, 10, "Copies of each object."),
        NUMBER("min_size", "min-size", 1, 10, "Copies that must be available for writing."),
        NUMBER("pg_num", "pg-num", 1, 65536, "Placement groups."),
        NUMBER("quota-bytes", "quota-bytes", 0, INT64_MAX, "Maximum size in bytes; 0: no limit."),
        NUMBER("quota-objects", "quota-objects", 0, INT64_MAX, "Maximum number of objects; 0: no limit."),
        APPLICATION("What it is used for, if that was not set yet."),
        { 0 },
};

#define REMOVE_STORAGES \
        { .name = "remove_storages", .type = PARAM_BOOLEAN, .description = "Also remove the storages on the pool." }

static const ParamSpec destroy_params[] = {
        CONNECTION,
        TEXT("client", "client", "Also remove this Ceph user."),
        { .name = "dry-run",
          .type = PARAM_BOOLEAN,
          .arg = "dry-run",
          .description = "Only say whether it could be removed." },
        REMOVE_STORAGES,
        { 0 },
};

static const ParamSpec removal_params[] = { CONNECTION, REMOVE_STORAGES, { 0 } };

#define AUDIT PERMIT("/", PRIV_SYS_AUDIT)
#define MODIFY PERMIT("/", PRIV_SYS_MODIFY)

#define LOOK(path_, params_, text_) \
        { "GET", path_, params_, .permission = AUDIT, .description = (text_), .handler = look }
#define INDEX(path_) { "GET", path_, .permission = AUDIT, .description = "What is below.", .handler = get_index }

const Route ceph_routes[] = {
        INDEX("/cluster/ceph"),
        LOOK("/cluster/ceph/flags", connection_params, "Flags of the OSD map."),
        LOOK("/cluster/ceph/flags/{flag}", connection_params, "Whether a flag is set."),
        LOOK("/cluster/ceph/metadata", metadata_params, "Metadata of the daemons."),
        INDEX("/nodes/{node}/ceph/cfg"),
        LOOK("/nodes/{node}/ceph/cfg/db", connection_params, "The monitors' configuration database."),
        LOOK("/nodes/{node}/ceph/cfg/raw", connection_params, "The text of this node's ceph.conf."),
        LOOK("/nodes/{node}/ceph/cmd-safety", safety_params, "Whether a daemon can be stopped or destroyed safely."),
        LOOK("/nodes/{node}/ceph/fs", connection_params, "File systems and their pools."),
        LOOK("/nodes/{node}/ceph/log", log_params, "The cluster's log."),
        LOOK("/nodes/{node}/ceph/mds", connection_params, "Metadata servers."),
        LOOK("/nodes/{node}/ceph/mgr", connection_params, "Managers."),
        LOOK("/nodes/{node}/ceph/mon", connection_params, "Monitors."),
        LOOK("/nodes/{node}/ceph/osd", connection_params,
             "Tree of OSDs with their usage, and the flags of the OSD map."),
        INDEX("/nodes/{node}/ceph/osd/{osdid}"),
        LOOK("/nodes/{node}/ceph/osd/{osdid}/metadata", connection_params, "Metadata of an OSD."),
        INDEX("/nodes/{node}/ceph/pool/{pool}"),
        LOOK("/nodes/{node}/ceph/pool/{pool}/status", connection_params, "A pool's settings and usage."),
        LOOK("/nodes/{node}/ceph/rules", connection_params, "Placement rules."),
        { "GET", "/cluster/ceph/status", connection_params, .op = CEPH_STATUS, .permission = AUDIT,
          .description = "Status of the Ceph cluster.", .handler = run_ceph },
        INDEX("/nodes/{node}/ceph"),
        { "GET", "/nodes/{node}/ceph/status", connection_params, .op = CEPH_STATUS, .permission = AUDIT,
          .description = "Status of the Ceph cluster.", .handler = run_ceph },
        { "GET", "/nodes/{node}/ceph/health", health_params, .op = CEPH_HEALTH, .permission = AUDIT,
          .description = "Failed health checks, what they mean for the storages, and what to do.",
          .handler = run_ceph },
        { "POST", "/nodes/{node}/ceph/repair", repair_params, .op = CEPH_REPAIR, .permission = MODIFY,
          .description = "Repairs what health checks report, if that is safe; a task.", .handler = run_ceph },
        { "GET", "/nodes/{node}/ceph/pool", connection_params, .op = CEPH_POOLS, .permission = AUDIT,
          .description = "Pools.", .handler = run_ceph },
        { "POST", "/nodes/{node}/ceph/pool", create_params,
          .permission = PERMIT_AND("/", PRIV_SYS_MODIFY, permit_new_pool,
                                   "adding a storage needs /storage: Datastore.Allocate"),
          .description = "Creates a pool and, if wanted, a user and a storage; a task.",
          .job = { "cephcreatepool", "{name}", run_create_pool } },
        { "PUT", "/nodes/{node}/ceph/pool/{pool}", set_params, .op = CEPH_POOL_SET, .permission = MODIFY,
          .description = "Changes a pool.", .handler = run_ceph },
        { "DELETE", "/nodes/{node}/ceph/pool/{pool}", destroy_params,
          .permission = PERMIT_AND("/", PRIV_SYS_MODIFY, permit_pool_removal,
                                   "removing storages needs /storage: Datastore.Allocate"),
          .description = "Removes a pool that is not used by a storage, an image or another application; a task.",
          .job = { "ceph-pool-destroy", "{pool}", run_remove_pool } },
        { "GET", "/nodes/{node}/ceph/pool/{pool}/removal", removal_params,
          .permission = PERMIT_AND("/", PRIV_SYS_MODIFY, permit_pool_removal,
                                   "removing storages needs /storage: Datastore.Allocate"),
          .description = "The dry run of a pool's removal: its refusal, or the storages that would go with the pool.",
          .job = { "check", "{pool}", run_remove_pool } },
        { "GET", "/nodes/{node}/ceph/clusters", .permission = AUDIT,
          .description = "The Ceph clusters that this node reaches, each with its best key.",
          .job = { "ceph-clusters", "", list_clusters } },
        { 0 },
};
