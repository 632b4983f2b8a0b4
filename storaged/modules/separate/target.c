/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks and defines the target of a separation: the storage that the leaving node takes along. A new storage is
 * created if the request has a storage type. Otherwise an existing storage is used.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/config/pairs.h"
#include "core/config/traits.h"
#include "core/storage/dry-run.h"
#include "modules/guest/unlisted.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "modules/san/vg/vg.h"
#include "modules/separate/parts.h"
#include "wire/trial.h"
#include "wire/volname.h"

#define DEFAULT_CONTENTS \
        (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR | STORAGED_CONTENT_ISO | STORAGED_CONTENT_SNIPPETS)

static const char *vg_of(const SeparateTarget *t)
{
        return json_get_string(t->properties, VOLUME_GROUP_PROPERTY) ?: t->storage;
}

static int add_pairs(Pairs *pairs, json_object *from)
{
        json_object_object_foreach (from, key, value)
                if (pairs_add(pairs, key, json_object_get_string(value)) < 0)
                        return -ENOMEM;
        return 0;
}

static int get_pairs(const Core *c, const SeparateTarget *t, const char *node, Pairs *ret)
{
        const Type *type = schema_find(c->schema, t->type);
        AUTO(freep) char *content = content_mask_to_text(type ? type->contents & DEFAULT_CONTENTS : 0);
        alloc_check(content);
        TRY(add_pairs(ret, t->properties));
        if (!pairs_get(ret, "content"))
                TRY(pairs_add(ret, "content", content));
        if (t->wwid && !pairs_get(ret, VOLUME_GROUP_PROPERTY))
                TRY(pairs_add(ret, VOLUME_GROUP_PROPERTY, vg_of(t)));
        return pairs_add(ret, "nodes", node);
}

typedef void (*define_fn)(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);

static int define(Job *j, define_fn fn, const SeparateTarget *t, const SeparateRequest *request, json_object **ret,
                  struct storaged_error *err)
{
        DefinitionChange change = { .id = t->storage, .type = t->type, .user = request->user };
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        JobCall *call;

        if (get_pairs(job_get_core(j), t, request->node, &pairs) < 0 || add_pairs(&pairs, request->secrets) < 0)
                return error_oom(err);
        change.pairs = pairs.items;
        change.n_pairs = pairs.n;
        call = job_call_new(j, err, "defining storage '%s'", change.id);
        if (!call)
                return err->code;
        fn(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, ret, err);
}

/* --- checking the dedicated storage for the plan */

int target_preview(const Core *c, const SeparateRequest *request, Config **ret, struct storaged_error *err)
{
        const char *type = request->target.type, *id = request->target.storage, *all = c->config->text;
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        AUTO(freep) char *text = NULL;

        if (type) {
                if (get_pairs(c, &request->target, request->node, &pairs) < 0)
                        return error_oom(err);
                TRY(config_add(c->config, c->schema, type, id, pairs.items, pairs.n, &text, err));
                all = text;
        }
        if (config_parse(c->schema, all ? all : "", all ? strlen(all) : 0, ret) < 0)
                return error_oom(err);
        if (!config_find(*ret, id))
                return error_set(err, -ENOENT, PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                 id);
        if (!side_is_provable(config_find(*ret, id)) || !side_lists(config_find(*ret, id), request->node))
                return error_set(err, -EINVAL, MSG(STORAGE_CANNOT_USED_NODE, "storage '%s' can't be used on node '%s'"),
                                 id, request->node);
        return 0;
}

/*
 * Reports a target storage that is shared, or that overlaps another storage. Only the definitions are compared here.
 * verify.c uses real accesses to find different definitions that lead to the same data.
 */
static void check_definition(const Config *config, const StorageConfig *target, SeparatePlan *plan)
{
        if (side_is_cluster(target, plan->node))
                finding_add(plan, FINDING_TARGET_SHARED,
                            MSG(STORAGE_SHARED_OTHER_NODES, "storage '%s' is shared with other nodes"), target->id);
        for (size_t i = 0; i < config->n_storages; i++)
                if (config->storages[i] != target && storage_overlaps(target, config->storages[i]))
                        finding_add(plan, FINDING_TARGET_SHARED,
                                    MSG(STORAGE_OVERLAPS, "storage '%s' overlaps with storage '%s'"), target->id,
                                    config->storages[i]->id);
        VEC_EACH (v, &plan->volumes) {
                const char *content = v->content ?: "";

                if (v->action == ACTION_COPY && !(target->contents & content_from_string(content)))
                        finding_add(
                                plan, str_eq(content, "iso") ? FINDING_MEDIA : FINDING_GUEST_FILE,
                                MSG(STORAGE_NOT_TAKE_CONTENT, "storage '%s' does not take content '%s', such as '%s'"),
                                target->id, content, v->volid);
        }
        VEC_EACH (row, &plan->storages)
                if (storage_get_traits(target)->cluster_id_length > 0 && str_eq(row->type, target->type_name))
                        finding_add(plan, FINDING_OTHER_CLIENTS,
                                    "the user of storage '%s' may then reach its pool only from the remaining nodes",
                                    row->id);
}

static int try_lun(Job *j, const SeparateRequest *request, SeparatePlan *plan, struct storaged_error *err)
{
        const char *wwid = request->target.wwid, *node = request->node;
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        json_object *views, *nodes;
        bool is_open;

        TRY(job_luns(j, wwid, LUNS_FRESH, &matrix, err));
        views = json_get(luns_find_in(matrix, wwid), "nodes");
        nodes = json_get(matrix, "nodes");
        if (!json_get(views, node)) {
                finding_add(plan, FINDING_TARGET_UNREACHABLE,
                            MSG(NODE_DOES_NOT_SEE_LUN, "node '%s' does not see LUN %s"), node, wwid);
                return 0;
        }
        for (size_t i = json_count_rows(nodes); i-- > 0;) {
                const char *name = json_get_string(json_get_row(nodes, i), "node") ?: "";

                if (str_eq(name, node))
                        continue;
                if (json_get(views, name))
                        finding_add(plan, FINDING_TARGET_SHARED, MSG(NODE_SEES_LUN_TOO, "node '%s' sees LUN %s, too"),
                                    name, wwid);
                (void) json_object_array_del_idx(nodes, i, 1);
        }
        if (vg_check_lun(matrix, wwid, &(VgLunNeeds) { 0 }, &is_open, &reasons) < 0)
                return error_oom(err);
        if (reasons.len > 0)
                finding_add(plan, FINDING_TARGET_INVALID, MSG(CANNOT_USE_LUN, "can't use LUN %s: %s"), wwid,
                            reasons.data);
        plan->has_avail = true;
        plan->avail = json_get_uint(json_get(views, node), "size", 0);
        return 0;
}

/*
 * Probes a new storage on the leaving node with a dry run. *ret stays empty if the dry run ends before it reaches that
 * node.
 */
static int try_new(Job *j, const SeparateRequest *request, SeparatePlan *plan, SeparateProbe *ret,
                   struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        json_object *row;

        TRY(define(j, dry_run_start, &request->target, request, &answer, err));
        if (json_get(answer, "errors")) {
                json_object_object_foreach (json_get(answer, "errors"), field, text)
                        finding_add(plan, FINDING_TARGET_INVALID, "%s: %s", field, json_object_get_string(text));
        }
        row = json_find_row(json_get(answer, "nodes"), "node", request->node);
        return row ? json_struct_read(separate_probe_fields, row, ret, err) : 0;
}

static int try_storage(Job *j, const SeparateRequest *request, SeparatePlan *plan, struct storaged_error *err)
{
        const char *node = request->node, *id = request->target.storage;
        AUTO(separate_probe_deinit) SeparateProbe probe = { 0 };

        if (request->target.type)
                TRY(try_new(j, request, plan, &probe, err));
        else
                TRY(probe_storage(j, node, id, "none", NULL, &probe, err));
        if (!probe.reason && plan->has_domains && str_skip(probe.warning ?: "", TRIAL_QEMU_DENIED))
                probe.reason = TAKE(probe.warning);
        if (probe.reason)
                finding_add(plan, FINDING_TARGET_UNREACHABLE,
                            MSG(NODE_CANNOT_USE_STORAGE, "node '%s' can't use storage '%s': %s"), node, id,
                            probe.reason);
        plan->has_avail = probe.has_avail;
        plan->avail = probe.avail;
        return 0;
}

/* Blocks the plan if the target already has a file with the name of one that would be copied there. */
static void check_names(Job *j, const char *storage, SeparatePlan *plan)
{
        VEC_EACH (v, &plan->volumes) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(freep) char *copy = NULL;

                if (v->action != ACTION_COPY)
                        continue;
                copy = xasprintf("%s%s", storage, strchrnul(v->volid, ':'));
                if (job_node_call(j, &(NodeCall) { plan->node, "GET", { "storage", storage, "content", copy } }, NULL,
                                  &why) < 0)
                        continue;
                finding_add(plan, FINDING_GUEST_FILE, MSG(VOLUME_EXISTS_ALREADY, "volume '%s' exists already"), copy);
                finding_set_remedy(plan, MSG(LET_GUESTS_USE_DELETE, "let the guests use it, or delete it"));
        }
}

int target_plan(Job *j, const SeparateRequest *request, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(config_freep) Config *config = NULL;
        const StorageConfig *target;
        uint64_t needed = plan->needed ?: plan->bytes;
        int r;

        if (target_preview(job_get_core(j), request, &config, err) < 0) {
                finding_add(plan, FINDING_TARGET_INVALID, "%s%s%s", err->param, err->param[0] ? ": " : "", err->text);
                return 0;
        }
        target = config_find(config, request->target.storage);
        check_definition(config, target, plan);
        str_assign(&plan->type, target->type_name);
        r = request->target.wwid ? try_lun(j, request, plan, err) : try_storage(j, request, plan, err);
        if (!request->target.type)
                check_names(j, target->id, plan);
        if (plan->has_avail && plan->avail < needed)
                finding_add(plan, FINDING_TARGET_FULL,
                            MSG(STORAGE_HAS_MIB_FREE, "storage '%s' has %llu MiB free, and the volumes have %llu MiB"),
                            target->id, (unsigned long long) plan->avail >> 20, (unsigned long long) needed >> 20);
        return r;
}

/* --- defining the dedicated storage, and undoing that */

/*
 * Creates or destroys the target's volume group, according to `is_wanted`. The LUN was empty when the separation began,
 * so a group with our name on it is ours. Neither action erases data.
 */
static int set_group(Job *j, const Separation *s, bool is_wanted, struct storaged_error *err)
{
        return s->target.wwid ? luns_set_group(j, s->node, s->target.wwid, vg_of(&s->target), is_wanted, err) : 0;
}

static int list_content(Job *j, const Separation *s, json_object **ret, struct storaged_error *err)
{
        const NodeCall call = { s->node, "GET", { "storage", s->target.storage, "content" }, .row_key = "volid" };

        return job_node_call(j, &call, ret, err);
}

int target_define(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        TRY(job_read_config(j, err));
        if (s->target.type && !config_find(job_get_core(j)->config, s->target.storage)) {
                if (s->has_secrets && json_object_object_length(s->request->secrets) == 0)
                        return error_set(err, -EINVAL,
                                         MSG(JOURNAL_NOT_KEEP_SECRET_STORAGE,
                                             "the journal does not keep the secret of storage "
                                             "'%s': repeat prepare with all its options"),
                                         s->target.storage);
                TRY(set_group(j, s, true, err));
                TRY(define(j, definition_add, &s->target, s->request, NULL, err));
        }
        TRY(side_wait_listed(j, s->node, s->target.storage, err));
        /* Listing the content activates the storage. */
        TRY(list_content(j, s, NULL, err));
        return separation_found(s, MSG(STORAGE_ACTIVE_NODE, "storage '%s' is active on node %s"), s->target.storage,
                                s->node);
}

int target_undefine(Job *j, void *separation, struct storaged_error *err)
{
        AUTO_JSON *content = NULL;
        Separation *s = separation;
        int r;

        TRY(job_read_config(j, err));
        if (!s->target.type)
                return 0;
        if (config_find(job_get_core(j)->config, s->target.storage)) {
                r = list_content(j, s, &content, err);
                if (r >= 0 && json_count_rows(content) == 0)
                        r = job_check_listing(j, s->node, s->target.storage, STORAGED_CONTENT_ANY, err);
                /*
                 * Keep a storage that may have content, but only if a test has shown that it belongs to the node alone.
                 * Before that test, the content may be that of another storage.
                 */
                if ((r < 0 || json_count_rows(content) > 0) && s->notes.is_exclusive) {
                        separation_log(j, s, "  storage '%s' is kept: %s", s->target.storage,
                                       r < 0 ? err->text : "it is not empty");
                        return 0;
                }
                TRY(side_remove_storage(j, s->target.storage, err));
        }
        return set_group(j, s, false, err);
}
