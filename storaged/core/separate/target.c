/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node's dedicated storage: a new one if the request has a type, else an existing one. */
#include "core/config/config-file.h"
#include "core/config/pairs.h"
#include "core/san/lun-cluster.h"
#include "core/san/lun.h"
#include "core/san/vg.h"
#include "core/separate/parts.h"
#include "core/storage/dry-run.h"
#include "wire/volname.h"

#define DEFAULT_CONTENTS \
        (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR | STORAGED_CONTENT_ISO | STORAGED_CONTENT_SNIPPETS)

/* `spec` is a request or the journal. */
static const char *vg_of(json_object *spec)
{
        const char *vg = json_get_string(json_get(spec, "properties"), "vgname");

        return vg ? vg : row_text(spec, "storage");
}

static int add_pairs(Pairs *pairs, json_object *from)
{
        json_object_object_foreach (from, key, value)
                if (pairs_add(pairs, key, json_object_get_string(value)) < 0)
                        return -ENOMEM;
        return 0;
}

static int get_pairs(const Core *c, json_object *spec, Pairs *ret)
{
        const Type *type = schema_find(c->schema, row_text(spec, "type"));
        AUTO(freep) char *content = content_mask_to_text(type ? type->contents & DEFAULT_CONTENTS : 0);
        int r = content ? add_pairs(ret, json_get(spec, "properties")) : -ENOMEM;

        if (r >= 0 && !pairs_get(ret, "content"))
                r = pairs_add(ret, "content", content);
        if (r >= 0 && json_get(spec, "wwid") && !pairs_get(ret, "vgname"))
                r = pairs_add(ret, "vgname", vg_of(spec));
        return r < 0 ? r : pairs_add(ret, "nodes", row_text(spec, "node"));
}

typedef void (*define_fn)(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);

static int define(Job *j, define_fn fn, json_object *spec, json_object *request, json_object **ret,
                  struct storaged_error *err)
{
        DefinitionChange change = { .id = row_text(spec, "storage"),
                                    .type = row_text(spec, "type"),
                                    .user = json_get_string(request, "user") };
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        JobCall *call;

        if (get_pairs(job_get_core(j), spec, &pairs) < 0 || add_pairs(&pairs, json_get(request, "secrets")) < 0)
                return no_memory(err);
        change.pairs = pairs.items;
        change.n_pairs = pairs.n;
        call = job_call_new(j, err, "defining storage '%s'", change.id);
        if (!call)
                return err->code;
        fn(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, ret, err);
}

/* --- the plan */

/* storage.cfg as it would be. */
static int preview(const Core *c, json_object *request, Config **ret, struct storaged_error *err)
{
        const char *type = json_get_string(request, "type"), *id = row_text(request, "storage"), *all = c->config->text;
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        AUTO(freep) char *text = NULL;

        if (type) {
                int r = get_pairs(c, request, &pairs) < 0
                                ? no_memory(err)
                                : config_add(c->config, c->schema, type, id, pairs.items, pairs.n, &text, err);

                if (r < 0)
                        return r;
                all = text;
        }
        if (config_parse(c->schema, all ? all : "", all ? strlen(all) : 0, ret) < 0)
                return no_memory(err);
        if (!config_find(*ret, id))
                return error_set(err, -ENOENT, "storage '%s' does not exist", id);
        if (!side_is_provable(config_find(*ret, id)) || !side_lists(config_find(*ret, id), row_text(request, "node")))
                return error_set(err, -EINVAL, "storage '%s' can't be used on node '%s'", id,
                                 row_text(request, "node"));
        return 0;
}

static bool is_within(const char *inner, const char *outer)
{
        const char *rest = inner && outer ? str_skip(inner, outer) : NULL;

        return rest && (!*rest || *rest == '/' || str_ends_with(outer, "/"));
}

/* By the text of the definitions, which also shows that one lies within the other. verify.c finds aliases by trying. */
static bool is_overlapping(const StorageConfig *a, const StorageConfig *b)
{
        static const char *const places[][3] = {
                { "path" }, { "vgname", "thinpool" }, { "export", "server" }, { "pool", "namespace", "monhost" }
        };

        for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
                const char *x = storage_config_get(a, places[i][0]), *y = storage_config_get(b, places[i][0]);
                bool is_same = is_within(x, y) || is_within(y, x);

                for (size_t k = 1; k < 3 && places[i][k]; k++)
                        is_same &= str_eq(storage_config_get(a, places[i][k]), storage_config_get(b, places[i][k]));
                if (is_same)
                        return true;
        }
        return false;
}

static void check_definition(const Config *config, const StorageConfig *target, json_object *plan)
{
        bool has_snapshots = !str_eq(target->type_name, "lvm") ||
                             str_eq(storage_config_get(target, "snapshot-as-volume-chain"), "1");
        json_object *row;

        if (side_is_cluster(target, row_text(plan, "node")))
                finding_add(plan, "TARGET_SHARED", "storage '%s' is shared with other nodes", target->id);
        for (size_t i = 0; i < config->n_storages; i++)
                if (config->storages[i] != target && is_overlapping(target, config->storages[i]))
                        finding_add(plan, "TARGET_SHARED", "storage '%s' overlaps with storage '%s'", target->id,
                                    config->storages[i]->id);
        EACH_ROW (row, json_get(plan, "volumes")) {
                const char *volid = row_text(row, "volid"), *content = row_text(row, "content");

                if (!row_is(row, "action", "stay") && !(target->contents & content_from_string(content)))
                        finding_add(plan,
                                    row_is(row, "action", "move") ? "TARGET_CONTENT"
                                    : str_eq(content, "iso")      ? "MEDIA"
                                                                  : "GUEST_FILE",
                                    "storage '%s' does not take content '%s', such as '%s'", target->id, content,
                                    volid);
                if (json_get_uint(row, "snapshots", 0) > 0 && !has_snapshots)
                        finding_add(plan, "SNAPSHOTS", "storage '%s' can't hold the snapshots of '%s'", target->id,
                                    volid);
        }
}

static int try_lun(Job *j, json_object *request, json_object *plan, struct storaged_error *err)
{
        const char *wwid = row_text(request, "wwid"), *node = row_text(request, "node");
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        json_object *views, *nodes;
        bool is_open;
        int r = job_luns(j, wwid, LUNS_FRESH, &matrix, err);

        if (r < 0)
                return r;
        views = json_get(luns_find_in(matrix, wwid), "nodes");
        nodes = json_get(matrix, "nodes");
        if (!json_get(views, node)) {
                finding_add(plan, "TARGET_UNREACHABLE", "node '%s' does not see LUN %s", node, wwid);
                return 0;
        }
        for (size_t i = json_count_rows(nodes); i-- > 0;) {
                const char *name = row_text(json_get_row(nodes, i), "node");

                if (str_eq(name, node))
                        continue;
                if (json_get(views, name))
                        finding_add(plan, "TARGET_SHARED", "node '%s' sees LUN %s, too", name, wwid);
                (void) json_object_array_del_idx(nodes, i, 1);
        }
        if (vg_check_lun(matrix, wwid, &(VgLunNeeds) { 0 }, &is_open, &reasons) < 0)
                return no_memory(err);
        if (reasons.len > 0)
                finding_add(plan, "TARGET_INVALID", "can't use LUN %s: %s", wwid, reasons.data);
        return json_add_uint(plan, "avail", json_get_uint(json_get(views, node), "size", 0)) < 0 ? no_memory(err) : 0;
}

static int try_storage(Job *j, json_object *request, json_object *plan, struct storaged_error *err)
{
        const char *node = row_text(request, "node"), *id = row_text(request, "storage");
        AUTO_JSON *answer = NULL;
        json_object *row;
        int r = json_get(request, "type") ? define(j, dry_run_start, request, request, &answer, err)
                                          : probe_storage(j, node, id, "none", NULL, &answer, err);

        if (r < 0)
                return r;
        if (json_get(answer, "errors")) {
                json_object_object_foreach (json_get(answer, "errors"), field, text)
                        finding_add(plan, "TARGET_INVALID", "%s: %s", field, json_object_get_string(text));
        }
        row = json_get(request, "type") ? json_find_row(json_get(answer, "nodes"), "node", node) : answer;
        if (json_get(row, "reason"))
                finding_add(plan, "TARGET_UNREACHABLE", "node '%s' can't use storage '%s': %s", node, id,
                            row_text(row, "reason"));
        return json_copy_members(plan, row, (const char *const[]) { "avail", NULL }) < 0 ? no_memory(err) : 0;
}

int target_plan(Job *j, json_object *request, json_object *plan, struct storaged_error *err)
{
        uint64_t bytes = json_get_uint(plan, "bytes", 0);
        AUTO(config_freep) Config *config = NULL;
        const StorageConfig *target;
        int r;

        if (preview(job_get_core(j), request, &config, err) < 0) {
                finding_add(plan, "TARGET_INVALID", "%s%s%s", err->param, err->param[0] ? ": " : "", err->text);
                return 0;
        }
        target = config_find(config, row_text(request, "storage"));
        check_definition(config, target, plan);
        r = json_add_string(plan, "type", target->type_name) < 0
                    ? no_memory(err)
                    : (json_get(request, "wwid") ? try_lun : try_storage)(j, request, plan, err);
        if (json_get_uint(plan, "avail", UINT64_MAX) < bytes)
                finding_add(plan, "TARGET_FULL", "storage '%s' has %llu MiB free, and the volumes have %llu MiB",
                            target->id, (unsigned long long) json_get_uint(plan, "avail", 0) >> 20,
                            (unsigned long long) bytes >> 20);
        return r;
}

/* --- the step */

/* The LUN was empty when the journal began, so a group of our name on it is ours. Neither action erases data. */
static int set_group(Job *j, const Separation *s, bool is_wanted, struct storaged_error *err)
{
        JobAction a = { "lvm", is_wanted ? "vg-create" : "vg-destroy", s->node,
                        .args = { { "vgname", vg_of(s->journal) } } };
        const char *wwid = json_get_string(s->journal, "wwid");
        AUTO_JSON *matrix = NULL;
        json_object *lun;
        int r = wwid ? job_luns(j, wwid, LUNS_FRESH, &matrix, err) : 0;

        if (r < 0 || !wwid)
                return r;
        lun = json_get(json_get(luns_find_in(matrix, wwid), "nodes"), s->node);
        if (row_is(lun, "vg", vg_of(s->journal)) == is_wanted)
                return 0;
        if (!json_get(lun, "device"))
                return error_set(err, -ENODEV, "node '%s' does not see LUN %s: check its paths", s->node, wwid);
        a.args[1] = (struct storaged_pair) { "device", is_wanted ? row_text(lun, "device") : NULL };
        return ask_action(j, &a, NULL, err);
}

static int list_content(Job *j, const Separation *s, json_object **ret, struct storaged_error *err)
{
        char path[STORAGE_ID_MAX + 32];

        (void) snprintf(path, sizeof(path), "/storage/%s/content", s->storage);
        return ask_node(j, s->node, "GET", path, NULL, ret, err);
}

int target_define(Job *j, Separation *s, struct storaged_error *err)
{
        int r = job_read_config(j, err);

        if (r >= 0 && json_get(s->journal, "type") && !config_find(job_get_core(j)->config, s->storage)) {
                if (json_get_bool(s->journal, "has_secrets", false) &&
                    json_object_object_length(json_get(s->request, "secrets")) == 0)
                        return error_set(err, -EINVAL,
                                         "the journal does not keep the secret of storage '%s': repeat prepare with "
                                         "all its options",
                                         s->storage);
                r = set_group(j, s, true, err);
                if (r >= 0)
                        r = define(j, definition_add, s->journal, s->request, NULL, err);
        }
        if (r >= 0) /* activates it */
                r = list_content(j, s, NULL, err);
        return r < 0 ? r : separation_found(s, "storage '%s' is active on node %s", s->storage, s->node);
}

int target_undefine(Job *j, Separation *s, struct storaged_error *err)
{
        AUTO_JSON *content = NULL;
        int r = job_read_config(j, err);

        if (r < 0 || !json_get(s->journal, "type"))
                return r;
        if (config_find(job_get_core(j)->config, s->storage)) {
                r = list_content(j, s, &content, err);
                /* Before it was proved exclusive, its content may be that of another storage. */
                if ((r < 0 || json_count_rows(content) > 0) && json_get_bool(s->notes, "exclusive", false)) {
                        separation_log(j, s, "  storage '%s' is kept: %s", s->storage,
                                       r < 0 ? err->text : "it is not empty");
                        return 0;
                }
                r = side_remove_storage(j, s->storage, err);
        }
        return r < 0 ? r : set_group(j, s, false, err);
}
