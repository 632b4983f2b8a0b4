/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /nodes: the nodes, and the state of their storages. */
#include "access/access.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/nodes/nodes.h"
#include "access/access.h"
#include "core/storage/identity.h"
#include "core/storage/resources.h"
#include "core/storage/status.h"
#include "core/volume/volume.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/volname-types.h"
#include "wire/volname.h"

#include "core/config/config.h"

/* Both lists have the members in the same order. */
static void on_figures(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        json_object *rows = nodes_to_json(r->core);

        for (size_t i = 0; !err && rows && i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                if (!access_may(r->core, r->user, PRIV_SYS_AUDIT, "/nodes", json_get_string(row, "node")))
                        continue;
                json_object_object_foreach (json_object_array_get_idx(reply->data, i), key, value) {
                        (void) json_add(row, key, json_object_get(value)); /* the figures are optional */
                }
        }
        request_reply_take(r, rows);
}

/* Scripts on the socket rely on an answer that needs no other node. */
static void list_nodes(Request *r)
{
        if (r->is_https)
                resources_query(r->core, "node", on_figures, r);
        else
                request_reply_take(r, nodes_to_json(r->core));
}

static void get_node(Request *r)
{
        static const char *const names[] = { "actions", "ceph",      "config",  "disks",   "info",
                                             "luns",    "multipath", "ports",   "scan",    "status",
                                             "storage", "tasks",     "version", "workers", NULL };

        request_reply_index(r, "name", names);
}

static void get_workers(Request *r)
{
        request_reply_take(r, core_workers_to_json(r->core));
}

static void get_storage_index(Request *r)
{
        static const char *const names[] = { "activate",     "clone",    "content", "deactivate", "download",
                                             "download-url", "export",   "health",  "holders",    "identity",
                                             "import",       "info",     "partial", "path",       "prunebackups",
                                             "rename",       "repair",   "resize",  "rollback",   "snapshot",
                                             "status",       "template", "upload",  NULL };
        const char *id = request_get(r, "storage");

        if (config_find(r->core->config, id))
                request_reply_index(r, "subdir", names);
        else
                request_fail_status(r, 404, "storage",
                                    PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), id);
}

static uint32_t content_mask(const char *list)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        uint32_t mask = 0;

        if (list && strlist_split(&words, list, ",; ") >= 0)
                for (size_t i = 0; i < words.n; i++)
                        mask |= content_from_string(words.items[i]);
        return mask;
}

static bool is_visible(void *request, const char *id)
{
        const Request *r = request;

        return access_may(r->core, r->user, PRIV_SEE_STORAGE, "/storage", id);
}

/* The filter's mask does not tell the volume types of one content apart. */
static bool is_listed(void *request, const char *id)
{
        const Request *r = request;
        const char *wanted = request_get(r, "content");
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        const StorageConfig *s;

        if (!is_visible(request, id))
                return false;
        s = wanted ? config_find(r->core->config, id) : NULL;
        if (!s || strlist_split(&words, wanted, ",; ") < 0)
                return true;
        for (size_t i = 0; i < words.n; i++)
                if (content_list_allows(storage_config_get(s, "content"), words.items[i]))
                        return true;
        return words.n == 0;
}

static void list_status(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *target = request_get(r, "target");
        StatusFilter filter = {
                .contents = content_mask(request_get(r, "content")),
                .storage = request_get(r, "storage"),
                .only_enabled = params_get_bool(&r->params, "enabled", false),
                .with_formats = params_get_bool(&r->params, "format", false),
                .as_text = true,
                .target = target,
                .is_visible = is_listed,
        };

        if (target && str_eq(target, "localhost"))
                filter.target = r->core->node;
        else if (target && node_locate(r->core, "target", target, &err) < 0) {
                request_fail(r, -EINVAL, &err);
                return;
        }
        /* Whether it exists is not the caller's business either. */
        if (filter.storage && !is_visible(r, filter.storage))
                request_reply_take(r, json_object_new_array());
        else
                status_query(r->core, &filter, request_on_reply, r);
}

static void on_one_status(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        json_object *rows = reply ? reply->data : NULL;

        if (err || !reply)
                request_fail(r, -EIO, err);
        else if (!json_object_is_type(rows, json_type_array) || json_object_array_length(rows) < 1)
                request_fail_status(r, 404, "storage", STATUS_NO_STORAGE, request_get(r, "storage"));
        else
                request_reply(r, json_object_array_get_idx(rows, 0));
}

static void get_status(Request *r)
{
        StatusFilter filter = { .storage = request_get(r, "storage"),
                                .is_fresh = params_get_bool(&r->params, "fresh", false) };

        status_query(r->core, &filter, on_one_status, r);
}

/* A directory has no id of its own, and an empty one would make all directories look the same. */
static int add_identity(json_object *to, const Core *c, const StorageConfig *s, const char *id)
{
        AUTO(freep) char *name = NULL;

        if (id && *id)
                return json_add_string(to, "id", id);
        if (s->is_shared)
                return json_add_string(to, "id", s->id);
        return str_printf(&name, "%s/%s", c->node, s->id) < 0 ? -ENOMEM : json_add_string(to, "id", name);
}

static int get_identity(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const IdentityCall call = { .storage = request_get(r, "storage"), .mark = "none" };
        AUTO_JSON *identity = NULL;
        const StorageConfig *s;

        TRY(job_identify(j, &call, &identity, err));
        s = config_find(r->core->config, call.storage);
        if (!s)
                return -ENOENT;
        *ret = JSON_OBJECT(J_STRING("type", s->type_name));
        return add_identity(*ret, r->core, s, json_get_string(identity, "id"));
}

static int permit_info(const Request *r, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;
        int n = volid_split(request_get(r, "volume"), storage, &volname, err);

        return n < 0 ? n
                     : access_require(r->core, r->user, PRIV_SEE_STORAGE | PRIV_DATASTORE_ALLOCATE, "/storage", storage,
                                      err);
}

static void get_info(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *info = NULL;
        int n = volume_info(r->core, request_get(r, "volume"), &info, &err);

        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_take(r, info);
}

static const char *const content_values[] = { "images", "rootdir", "iso",    "vztmpl",   "backup", "snippets",
                                              "import", "none",    "vm-vol", "vm-state", "ct-vol", NULL };

static const ParamSpec status_params[] = {
        { .name = "content",
          .type = PARAM_ENUM,
          .flags = PARAM_LIST,
          .values = content_values,
          .description = "Only storages for one of these content types." },
        { .name = "enabled", .type = PARAM_BOOLEAN, .description = "Only enabled storages." },
        { .name = "format",
          .type = PARAM_BOOLEAN,
          .description = "Also return the image formats that each storage supports." },
        { .name = "storage", .max_length = 255, .complete = "storage", .description = "Only this storage." },
        { .name = "target",
          .max_length = 63,
          .complete = "node",
          .description = "Only shared storages that are also available on that node." },
        { 0 },
};

static const ParamSpec one_status_params[] = {
        { .name = "fresh", .type = PARAM_BOOLEAN, .description = "Ask the storage now, and wait for its answer." },
        { 0 },
};

static const ParamSpec info_params[] = {
        { .name = "volume", .flags = PARAM_REQUIRED, .complete = "volume", .description = "Volume id." },
        { 0 },
};

#define AUDIT PERMIT("/storage/{storage}", PRIV_SEE_STORAGE)

static void get_locks(Request *r)
{
        request_reply_take(r, core_locks_to_json(r->core));
}

const Route node_routes[] = {
        { "GET", "/nodes", .permission = PERMIT_USER,
          .description = "The nodes of the cluster, and whether they are online.", .handler = list_nodes },
        { "GET", "/nodes/{node}", .permission = PERMIT_USER, .description = "What is below.", .handler = get_node },
        { "GET", "/nodes/{node}/info", info_params,
          .permission = PERMIT_IF(permit_info, "the right to see the volume's storage"),
          .description = "Parses a volume id without using the storage.", .handler = get_info },
        { "GET", "/nodes/{node}/locks", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Cluster locks that this node holds or waits for.", .handler = get_locks },
        { "GET", "/nodes/{node}/workers", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Number of worker processes, of those that hang in the kernel, and their limits.",
          .handler = get_workers },
        { "GET", "/nodes/{node}/storage", status_params, .permission = PERMIT_FILTERED,
          .description = "State and usage of the node's storages.", .handler = list_status },
        { "GET", "/nodes/{node}/storage/{storage}", .permission = AUDIT, .description = "What is below.",
          .handler = get_storage_index },
        { "GET", "/nodes/{node}/storage/{storage}/status", one_status_params, .permission = AUDIT,
          .description = "State and usage of a storage.", .handler = get_status },
        { "GET", "/nodes/{node}/storage/{storage}/identity", .permission = AUDIT,
          .description = "Identifies what the storage reaches from this node.",
          .job = { "identify", "{storage}", get_identity } },
        { 0 },
};
