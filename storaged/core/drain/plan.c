/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where each volume goes. The node that would move it says which targets can hold it; this file chooses among them,
 * and counts the space that the volumes before it take.
 */
#include <inttypes.h>

#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/drain/parts.h"
#include "core/volume/volume.h"

#define KEY_MAX 400

typedef struct Plan {
        const Drain *drain;
        json_object *blocked, *moves, *old;
        json_object *taken;     /* {room_key(): bytes} */
        json_object *templates; /* {name: its target} */
} Plan;

/* What the targets have said about one volume. */
typedef struct Choice {
        json_object *best, *refusal; /* rows of job_move_plan() */
        StrBuf reasons;
} Choice;

static void choice_deinit(Choice *c)
{
        json_object_put(c->best);
        json_object_put(c->refusal);
        strbuf_deinit(&c->reasons);
}

static int explain(json_object *o, const char *code, const char *reason, const char *remedy)
{
        return json_add_string(o, "code", code) < 0 || json_add_string(o, "reason", reason) < 0
                       ? -ENOMEM
                       : json_add_string(o, "remedy", remedy);
}

static int block(const Plan *p, json_object *item, const char *code, const char *reason, const char *remedy)
{
        return explain(item, code, reason, remedy) < 0 ? -ENOMEM : json_push(p->blocked, json_object_get(item));
}

static int block_by_error(const Core *c, const Plan *p, json_object *item, const struct storaged_error *why)
{
        if (why->code == -ECANCELED)
                return why->code;
        if (drain_is_unreachable(c, json_get_string(item, "node"), why->code))
                return block(p, item, "unreachable", why->text, "bring the node back");
        return block(p, item, "unreadable", why->text, "run 'pvesm doctor' on that node");
}

/* --- what is there */

/* A storage that is not shared has other volumes on each node. */
static int find_homes(const Core *c, const Drain *d, StrList *homes, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, d->storage);
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r = 0;

        if (!s)
                return error_set_param(err, -ENOENT, "storage", "storage '%s' does not exist", d->storage);
        if (s->is_disabled)
                return error_set(err, -EINVAL, "storage '%s' is disabled: run 'pvesm undrain %s' first", s->id, s->id);
        if (storage_config_is_enabled_on(s, c->node))
                r = strlist_adds(homes, c->node);
        for (size_t i = 0; r >= 0 && i < n; i++)
                if (!members[i].is_local && storage_config_is_enabled_on(s, members[i].name) &&
                    (!s->is_shared || (homes->n == 0 && members[i].is_online)))
                        r = strlist_adds(homes, members[i].name);
        return r < 0 || homes->n > 0 ? r
                                     : error_set(err, -EHOSTDOWN, "storage '%s' is on no node that is online", s->id);
}

static int add_item(Core *c, json_object *items, const char *node, json_object *row)
{
        static const char *const keys[] = { "volid", "vmid", NULL };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        json_object *item = json_push_object(items);
        AUTO_JSON *name = NULL;
        bool is_template;

        (void) volume_info(c, json_get_string(row, "volid"), &name, &ignored); /* the move reports an invalid name */
        is_template = json_object_get_boolean(json_get(name, "isBase"));
        if (json_add_string(item, "node", node) < 0 || json_copy_members(item, row, keys) < 0 ||
            json_add_uint(item, "size", json_get_uint(row, "size", 0)) < 0)
                return -ENOMEM;
        return is_template ? json_add_string(item, "template", json_get_string(name, "name"))
                           : json_add_string(item, "base", json_get_string(name, "basename"));
}

static int list_node(Job *j, const Plan *p, const char *node, json_object *items)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *rows = NULL;
        int r = drain_list(j, p->drain, node, &rows, &why);

        if (r >= 0)
                r = drain_find_stranded(j, p->drain, node, rows, p->blocked, &why);
        if (r < 0) {
                AUTO_JSON *all = json_object_new_object();

                return json_add_string(all, "node", node) < 0 ? -ENOMEM : block_by_error(job_get_core(j), p, all, &why);
        }
        for (size_t i = 0; r >= 0 && i < json_count_rows(rows); i++)
                if (json_get_string(json_get_row(rows, i), "volid"))
                        r = add_item(job_get_core(j), items, node, json_get_row(rows, i));
        return r;
}

/* Templates come before their clones. Then the largest come first, while there is most room. */
static int compare_items(const void *pa, const void *pb)
{
        json_object *a = *(json_object *const *) pa, *b = *(json_object *const *) pb;
        uint64_t x = json_get_uint(a, "size", 0), y = json_get_uint(b, "size", 0);
        int order = !json_get(a, "template") - !json_get(b, "template");

        if (order == 0)
                order = (x < y) - (x > y);
        return order != 0 ? order : strcmp(json_get_string(a, "volid"), json_get_string(b, "volid"));
}

/* --- choosing a target */

static const char *room_key(const Core *c, json_object *row, char key[static KEY_MAX])
{
        const char *target = json_get_string(row, "storage");
        const StorageConfig *s = config_find(c->config, target);

        (void) snprintf(key, KEY_MAX, "%s/%s", target, s && s->is_shared ? "" : json_get_string(row, "mover"));
        return key;
}

static uint64_t room_left(const Core *c, const Plan *p, json_object *row)
{
        char key[KEY_MAX];
        uint64_t avail = json_get_uint(row, "avail", INT64_MAX),
                 taken = json_get_uint(p->taken, room_key(c, row, key), 0);

        return avail > taken ? avail - taken : 0;
}

/* Whether guests can still migrate to all nodes to which they could before. */
static bool keeps_nodes(const Core *c, const char *source, const char *target)
{
        const StorageConfig *from = config_find(c->config, source), *to = config_find(c->config, target);
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        if (!from || !to || !from->is_shared)
                return true;
        for (size_t i = 0; i < n; i++)
                if (storage_config_is_enabled_on(from, members[i].name) &&
                    !storage_config_is_enabled_on(to, members[i].name))
                        return false;
        return to->is_shared;
}

static bool loses_snapshots(json_object *row)
{
        return str_eq(json_get_string(json_get(row, "snapshots"), "fate"), "lost");
}

/* What the volume keeps there; the higher the better. */
static int rank(const Core *c, const Plan *p, json_object *item, json_object *row)
{
        const char *target = json_get_string(row, "storage"), *base = json_get_string(item, "base");
        bool joins_template = str_eq(json_get_string(row, "linked"), "kept") ||
                              (base && str_eq(json_get_string(p->templates, base), target));

        return 4 * !loses_snapshots(row) + 2 * keeps_nodes(c, p->drain->storage, target) + joins_template;
}

static bool is_better(const Core *c, const Plan *p, json_object *item, json_object *row, json_object *best)
{
        int order = best ? rank(c, p, item, row) - rank(c, p, item, best) : 1;

        return order != 0 ? order > 0 : room_left(c, p, row) > room_left(c, p, best);
}

/* A target for other content has the least useful remedy; what concerns the volume itself has the most useful one. */
static int relevance(json_object *refusal)
{
        const char *code = json_get_string(refusal, "code");

        return !refusal ? 0 : str_eq(code, "content") ? 1 : str_eq(code, "moved") || str_eq(code, "moving") ? 3 : 2;
}

static void consider(const Core *c, const Plan *p, json_object *item, json_object *row, Choice *choice)
{
        uint64_t needed = json_get_uint(row, "needed", 0), left = room_left(c, p, row);
        bool is_possible = json_object_get_boolean(json_get(row, "possible"));
        const char *reason;
        char text[KEY_MAX];

        if ((is_possible || str_eq(json_get_string(row, "code"), "snapshots")) &&
            json_get(json_get(row, "snapshots"), "referenced")) {
                (void) explain(row, "snapshots", "its snapshots can't go along, and its guest still refers to them",
                               "delete the guest's snapshots first");
                is_possible = false;
        }
        if (is_possible && needed <= left) {
                if (is_better(c, p, item, row, choice->best)) {
                        json_object_put(choice->best);
                        choice->best = json_object_get(row);
                }
                return;
        }
        if (is_possible) {
                (void) snprintf(text, sizeof(text),
                                "it needs %" PRIu64 " KiB, but the other volumes leave only %" PRIu64
                                " KiB on storage '%s'",
                                needed / 1024, left / 1024, json_get_string(row, "storage"));
                (void) explain(row, "space", text, "free some space, or add a target");
        }
        reason = json_get_string(row, "reason");
        if (reason && !(choice->reasons.data && strstr(choice->reasons.data, reason)))
                strbuf_addf(&choice->reasons, "%s%s", choice->reasons.len > 0 ? "; " : "", reason);
        if (relevance(row) > relevance(choice->refusal)) {
                json_object_put(choice->refusal);
                choice->refusal = json_object_get(row);
        }
}

static bool is_on(const Core *c, const char *storage, const char *node)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && storage_config_is_enabled_on(s, node);
}

/* The row gets "mover", that node. */
static int ask_node(Job *j, const Drain *d, json_object *item, const char *target, json_object **ret,
                    struct storaged_error *err)
{
        const char *node = json_get_string(item, "node");
        char text[KEY_MAX];

        if (!is_on(job_get_core(j), target, node)) {
                (void) snprintf(text, sizeof(text), "storage '%s' is not enabled on node '%s'", target, node);
                *ret = json_object_new_object();
                (void) explain(*ret, "unusable", text, "enable it there, or add a target that this node has");
        } else if (drain_try_move(j, d, item, target, ret, err) < 0) {
                return err->code;
        }
        return json_add_string(*ret, "mover", node) < 0 ? error_set(err, -ENOMEM, "out of memory") : 0;
}

/* Any node that has both storages can move a shared volume, unless another one uses it. Updates the item's node. */
static int try_target(Job *j, const Drain *d, json_object *item, const char *target, json_object **ret,
                      struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, d->storage);
        bool is_shared = s && s->is_shared;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r;

        for (size_t i = 0; is_shared && i < n && !is_on(c, target, json_get_string(item, "node")); i++)
                if (members[i].is_online && is_on(c, target, members[i].name) && is_on(c, d->storage, members[i].name))
                        (void) json_add_string(item, "node", members[i].name); /* else the target is refused */
        r = ask_node(j, d, item, target, ret, err);
        if (r < 0 || !is_shared || !str_eq(json_get_string(*ret, "code"), "elsewhere"))
                return r;
        if (json_add_string(item, "node", json_get_string(*ret, "node")) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        json_object_put(TAKE(*ret));
        return ask_node(j, d, item, target, ret, err);
}

static int accept_move(const Core *c, const Plan *p, json_object *item, json_object *row)
{
        static const char *const keys[] = { "format", "method", NULL };
        const char *target = json_get_string(row, "storage"), *template = json_get_string(item, "template");
        char key[KEY_MAX];

        if (json_add_string(item, "target", target) < 0 ||
            json_add_string(item, "node", json_get_string(row, "mover")) < 0 ||
            json_copy_members(item, row, keys) < 0 ||
            (loses_snapshots(row) && json_add_bool01(item, "loses_snapshots", true) < 0) ||
            (!keeps_nodes(c, p->drain->storage, target) && json_add_bool01(item, "loses_nodes", true) < 0) ||
            (template && json_add_string(p->templates, template, target) < 0) ||
            json_increase(p->taken, room_key(c, row, key), json_get_uint(row, "needed", 0)) < 0)
                return -ENOMEM;
        return json_push(p->moves, json_object_get(item));
}

static int refuse(const Plan *p, json_object *item, const Choice *choice)
{
        const char *code = json_get_string(choice->refusal, "code"),
                   *remedy = json_get_string(choice->refusal, "remedy");

        if (str_eq(code, "link"))
                return 0; /* it holds no data. If a guest needs it, drain_find_stranded() has said so */
        if (str_eq(code, "moved") && p->drain->is_begun)
                return json_push(p->old, json_object_get(item));
        if (str_eq(code, "moved"))
                remedy = "remove it with 'pvesm free' if you no longer need it";
        return block(p, item, code ? code : "unsupported",
                     choice->reasons.data ? choice->reasons.data : "no target can hold it",
                     remedy ? remedy : "add another target, or remove the volume");
}

static int place(Job *j, const Plan *p, json_object *item)
{
        json_object *targets = json_get(p->drain->record, "to");
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(choice_deinit) Choice choice = { 0 };
        const Core *c = job_get_core(j);

        for (size_t i = 0; i < json_count_rows(targets); i++) {
                AUTO_JSON *row = NULL;

                if (try_target(j, p->drain, item, json_object_get_string(json_get_row(targets, i)), &row, &why) < 0)
                        return block_by_error(c, p, item, &why);
                consider(c, p, item, row, &choice);
        }
        return choice.best ? accept_move(c, p, item, choice.best) : refuse(p, item, &choice);
}

static int check_targets(const Core *c, const Drain *d, struct storaged_error *err)
{
        json_object *targets = json_get(d->record, "to");

        if (json_count_rows(targets) == 0)
                return error_set_param(err, -EINVAL, "to", "no target storage was given");
        for (size_t i = 0; i < json_count_rows(targets); i++) {
                const char *id = json_object_get_string(json_get_row(targets, i));

                if (!id || !config_find(c->config, id))
                        return error_set_param(err, -EINVAL, "to", "storage '%s' does not exist", id ? id : "");
                if (str_eq(id, d->storage))
                        return error_set_param(err, -EINVAL, "to", "storage '%s' can't be drained to itself", id);
        }
        return 0;
}

int drain_plan(Job *j, const Drain *d, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = json_object_new_object(), *items = json_object_new_array();
        AUTO_JSON *taken = json_object_new_object(), *templates = json_object_new_object();
        AUTO(strlist_deinit) StrList homes = STRLIST_INIT;
        MoveSurvey survey = { 0 };
        Drain planning = *d;
        Plan p = { .drain = &planning, .taken = taken, .templates = templates };
        int r = -ENOMEM;

        planning.survey = &survey;
        planning.round = now_usec();
        p.blocked = json_ensure(plan, "blocked", json_object_new_array);
        p.moves = json_ensure(plan, "moves", json_object_new_array);
        p.old = json_ensure(plan, "old", json_object_new_array);
        if (items && p.blocked && p.moves && p.old)
                r = find_homes(job_get_core(j), d, &homes, err);
        if (r >= 0)
                r = check_targets(job_get_core(j), d, err);
        for (size_t i = 0; r >= 0 && i < homes.n; i++)
                r = list_node(j, &p, homes.items[i], items);
        if (r >= 0)
                json_object_array_sort(items, compare_items);
        for (size_t i = 0; r >= 0 && i < json_count_rows(items); i++)
                r = place(j, &p, json_get_row(items, i));
        inventory_deinit(&survey.guests);
        if (r == -ENOMEM || r == -ECANCELED)
                return error_set(err, r, "can't plan the drain of storage '%s': %s", d->storage, strerror(-r));
        if (r >= 0)
                *ret = TAKE(plan);
        return r;
}
