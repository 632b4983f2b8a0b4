/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * /storage: definitions of storages. A body may contain any property of the storage's type; core checks them against
 * the schema. Here they are only separated from the parameters of the call itself.
 */
#include "access/access.h"
#include "api/details.h"
#include "api/request.h"
#include "api/route.h"
#include "api/storage-permission.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/pairs.h"
#include "core/module.h"
#include "core/storage/definition.h"
#include "core/storage/dry-run.h"
#include "core/storage/revision.h"
#include "wire/json.h"

/* Forms of Proxmox VE's clients send an empty list when no node is selected. */
static bool means_all_nodes(const Request *r)
{
        return r->params.is_lenient && str_eq(request_get(r, "nodes"), "");
}

/* Properties whose strings belong to the request. */
typedef VEC(struct storaged_pair) BorrowedPairs;

static void borrowed_pairs_deinit(BorrowedPairs *pairs)
{
        VEC_DEINIT(pairs);
}

/* Collects the parameters that are properties of the storage. */
static int collect_pairs(const Request *r, BorrowedPairs *ret)
{
        static const char *const words[] = { "type", "storage", "digest", "delete", "force", NULL };
        bool is_update = r->route->method[1] == 'U';

        for (size_t i = 0; i < r->params.n; i++) {
                struct storaged_pair pair = { r->params.items[i].name, r->params.items[i].value };
                bool is_word = str_eq(pair.key, is_update ? "revision" : "dry-run");

                for (size_t k = 0; words[k]; k++)
                        is_word = is_word || str_eq(words[k], pair.key);
                if (!is_word && !(str_eq(r->params.items[i].name, "nodes") && means_all_nodes(r)) &&
                    VEC_PUSH(ret, pair) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Waits for a function of core/storage that works on a definition in a job of its own. */
static int await_change(Job *j, void (*begin)(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata),
                        const DefinitionChange *change, json_object **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "waiting for the change of storage.cfg");

        if (!call)
                return err->code;
        begin(job_get_core(j), change, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, ret, err);
}

/* Fills in what the request says about the change. The properties are stored in `pairs`. */
static int read_change(const Request *r, BorrowedPairs *pairs, DefinitionChange *ret)
{
        TRY(collect_pairs(r, pairs));
        *ret = (DefinitionChange) {
                .id = request_get(r, "storage"), .user = r->user, .pairs = pairs->items, .n_pairs = pairs->n
        };
        ret->is_forced = params_get_bool(&r->params, "force", false);
        return 0;
}

static int run_add(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const bool is_announced = str_ends_with(r->route->path, "/announce");
        AUTO(borrowed_pairs_deinit) BorrowedPairs pairs = { 0 };
        DefinitionChange change;

        if (!is_announced)
                TRY(job_permit_storage_links(j, r, err));
        TRY(read_change(r, &pairs, &change));
        change.type = request_get(r, "type");
        if (params_get_bool(&r->params, "dry-run", false))
                return await_change(j, dry_run_start, &change, ret, err);
        if (!change.id)
                return error_set_param(err, -EINVAL, "storage",
                                       PUBLIC_MSG(PARAMETER_MISSING, "property is missing and it is not optional"));
        return await_change(j, is_announced ? definition_announce : definition_add, &change, ret, err);
}

static int run_update(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(borrowed_pairs_deinit) BorrowedPairs pairs = { 0 };
        AUTO(strlist_deinit) StrList remove = STRLIST_INIT;
        const char *type = request_get(r, "type");
        DefinitionChange change;
        const StorageConfig *s;

        TRY(job_permit_storage_links(j, r, err));
        TRY(read_change(r, &pairs, &change));
        s = config_find(r->core->config, change.id);
        if (s && type && !str_eq(type, s->type_name))
                return error_set_param(err, -EINVAL, "type",
                                       MSG(STORAGE_TYPE, "storage '%s' is of type '%s', not '%s'"), s->id, s->type_name,
                                       type);
        TRY(strlist_split(&remove, request_get(r, "delete") ?: "", ",; "));
        if (means_all_nodes(r) && !strlist_has(&remove, "nodes"))
                strlist_append(&remove, "nodes");
        change.remove = remove.n > 0 ? &remove : NULL;
        change.digest = request_get(r, "digest");
        change.revision = request_get(r, "revision");
        return await_change(j, definition_update, &change, ret, err);
}

static int preview_removal(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        JobCall *call;

        if (!MODULE_HOOK(preview_removal))
                return -EOPNOTSUPP;
        call = job_call_new(j, err, "finding the storage's volumes and guests");
        if (!call)
                return err->code;
        MODULE_HOOK(preview_removal)(r->core, request_get(r, "storage"), job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, ret, err));
        details_hide_guests(r, *ret);
        return 0;
}

static int run_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const DefinitionChange change = { .id = request_get(r, "storage"), .digest = request_get(r, "digest") };

        if (params_get_bool(&r->params, "dry-run", false))
                return preview_removal(j, r, ret, err);
        TRY(await_change(j, definition_remove_checked, &change, NULL, err));
        return job_forget_storage_rights(j, change.id, err);
}

static int get_revision(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_describe_revision(j, request_get(r, "storage"), ret, err);
}

static void get_storage(Request *r)
{
        const char *id = request_get(r, "storage");
        const StorageConfig *s = config_find(r->core->config, id);

        if (s)
                request_reply_take(r, storage_config_to_api(s, r->core->config->digest));
        else
                request_fail_status(r, 404, "storage",
                                    PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), id);
}

/* The row of a known type is the same for every caller, and a change replaces the whole configuration. */
static int add_row(const Request *r, StorageConfig *s, StrBuf *rows)
{
        AUTO_JSON *row = s->listed ? NULL : storage_to_listed_row(r, s);
        const char *text = row ? json_text(row) : s->listed;

        if (!text)
                return -ENOMEM;
        if (row && s->type)
                s->listed = strdup(text);
        jsonw_raw(rows, text, strlen(text));
        return 0;
}

static void list_storages(Request *r)
{
        const char *type = request_get(r, "type");
        const Config *c = r->core->config;
        AUTO(strbuf_deinit) StrBuf rows = STRBUF_INIT;
        int n = 0;

        if (type && !schema_find(r->core->schema, type)) {
                request_fail_status(r, 400, "type", MSG(UNKNOWN_STORAGE_TYPE, "unknown storage type '%s'"), type);
                return;
        }
        jsonw_array_begin(&rows);
        for (size_t i = 0; n >= 0 && i < c->n_storages; i++)
                if ((!type || str_eq(type, c->storages[i]->type_name)) &&
                    access_may(r->core, r->user, PRIV_SEE_STORAGE, "/storage", c->storages[i]->id))
                        n = add_row(r, c->storages[i], &rows);
        jsonw_array_end(&rows);
        if (n < 0 || strbuf_error(&rows) < 0)
                request_fail(r, -ENOMEM, NULL);
        else
                request_on_reply(r, &(Reply) { .raw = rows.data, .raw_len = rows.len }, NULL);
}

/* core checks these properties. They are declared here because some may be JSON arrays, and others are whole files. */
#define PROPERTY_FILES                                              \
        { .name = "keyring",                                        \
          .flags = PARAM_MULTILINE,                                 \
          .max_length = 65536,                                      \
          .description = "Content of a keyring file." },            \
                { .name = "encryption-key",                         \
                  .flags = PARAM_MULTILINE,                         \
                  .max_length = 65536,                              \
                  .description = "Encryption key, or `autogen`." }, \
                { .name = "master-pubkey",                          \
                  .flags = PARAM_MULTILINE,                         \
                  .max_length = 65536,                              \
                  .description = "Public key (PEM)." }
#define PROPERTY_LISTS                                                                                \
        { .name = "content",                                                                          \
          .flags = PARAM_LIST | PARAM_EMPTY,                                                          \
          .complete = "images rootdir iso vztmpl backup snippets import vm-vol vm-state ct-vol none", \
          .description = "What the storage can hold." },                                              \
                { .name = "nodes",                                                                    \
                  .flags = PARAM_LIST | PARAM_EMPTY,                                                  \
                  .complete = "node",                                                                 \
                  .description = "Nodes that use it. Default: all." }

#define FORCE                    \
        { .name = "force",       \
          .type = PARAM_BOOLEAN, \
          .description = "Skip the check that all nodes reach the same shared storage." }

static const ParamSpec announce_params[] = {
        { .name = "type", .flags = PARAM_REQUIRED, .description = "The type of the storage." },
        { 0 },
};

static const ParamSpec add_params[] = {
        { .name = "type",
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .complete = "type",
          .description = "Storage type: dir, nfs, lvm, rbd, ..." },
        { .name = "storage",
          .max_length = 255,
          .complete = "storage",
          .description = "Id of the new storage; only a dry run may omit it." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only check all fields and try it on each node." },
        PROPERTY_LISTS,
        PROPERTY_FILES,
        FORCE,
        { 0 },
};

static const ParamSpec update_params[] = {
        { .name = "delete", .flags = PARAM_LIST, .description = "Properties to delete." },
        { .name = "digest", .max_length = 64, .description = "Fail if storage.cfg no longer has this SHA-1 digest." },
        { .name = "type", .max_length = 63, .description = "Fail if the storage has another type." },
        { .name = "revision", .max_length = 64, .description = "Fail with 409 if the storage has another revision." },
        PROPERTY_LISTS,
        PROPERTY_FILES,
        FORCE,
        { 0 },
};

static const ParamSpec remove_params[] = {
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only report its volumes and guests." },
        { .name = "digest", .max_length = 64, .description = "Fail if storage.cfg no longer has this SHA-1 digest." },
        { 0 },
};

static const ParamSpec list_params[] = {
        { .name = "type", .max_length = 63, .description = "Only storages of this type." },
        { 0 },
};

#define ALLOCATE PERMIT("/storage", PRIV_DATASTORE_ALLOCATE)

const Route storage_routes[] = {
        { "GET", "/storage", list_params, .permission = PERMIT_FILTERED, .description = "All definitions.",
          .handler = list_storages },
        { "POST", "/storage", add_params, ROUTE_ANY_PROPERTY, .permission = PERMIT_DEFINITION,
          .description = "Adds a storage. All properties of its type are accepted, too.",
          .job = { "add", "{storage}", run_add } },
        { "POST", "/storage/{storage}/announce", announce_params, ROUTE_ANY_PROPERTY, .permission = PERMIT_ROOT,
          .description =
                  "For the plugin: Proxmox VE is adding this storage. One on a SAN or with thin disks becomes managed.",
          .job = { "add", "{storage}", run_add } },
        { "GET", "/storage/{storage}", .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "One definition.", .handler = get_storage },
        { "GET", "/storage/{storage}/revision", .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "One definition with its revision, and who made that.",
          .job = { "revision", "{storage}", get_revision } },
        { "PUT", "/storage/{storage}", update_params, ROUTE_ANY_PROPERTY, .permission = PERMIT_DEFINITION,
          .description = "Changes a storage. All properties of its type that can be changed are accepted, too.",
          .job = { "set", "{storage}", run_update } },
        { "DELETE", "/storage/{storage}", remove_params, .permission = ALLOCATE,
          .description = "Removes the definition of a storage, but not its data.",
          .job = { "remove", "{storage}", run_remove } },
        { 0 },
};
