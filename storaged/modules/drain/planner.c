/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gathers the facts for a drain's plan. It lists the volumes on the storage, and gets an "offer" for each volume and
 * target storage, which says whether and how the volume could move there. An offer comes from the node that would move
 * the volume. rules.c chooses among the offers.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "modules/drain/parts.h"
#include "modules/move/reach.h"

typedef struct Planner {
        const Drain *drain;
        DrainScan scan;
        DrainVolumes volumes;
        DrainPlan plan;
} Planner;

static void planner_deinit(Planner *p)
{
        inventory_deinit(&p->scan.here.guests);
        drain_volumes_deinit(&p->volumes);
        drain_plan_deinit(&p->plan);
}

/* Adds the volume to the plan as blocked by the error `why`. The plan takes ownership of the members of `v`. */
static void block_by_error(const Core *c, Planner *p, DrainVolume *v, const struct storaged_error *why)
{
        if (drain_is_unreachable(c, v->node, why->code))
                drain_plan_block(&p->plan, v, NULL, CAUSE_UNREACHABLE, why->text,
                                 MSG(BRING_NODE_BACK, "bring the node back"));
        else
                drain_plan_block(&p->plan, v, NULL, CAUSE_UNREADABLE, why->text,
                                 MSG(RUN_DOCTOR_NODE, "run 'pvesm doctor' on that node"));
}

/* --- listing the volumes on the drained storage */

/*
 * Finds the nodes whose volumes must be listed. One node is enough for a shared storage, but a local storage has
 * different volumes on each node.
 */
static int find_nodes(const Core *c, const Drain *d, StrList *nodes, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, d->storage);

        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       d->storage);
        if (s->is_disabled)
                return error_set(err, -EINVAL,
                                 MSG(STORAGE_DISABLED_RUN_UNDRAIN_FIRST,
                                     "storage '%s' is disabled: run 'pvesm undrain %s' first"),
                                 s->id, s->id);
        if (s->type && s->type->has_plugin && !type_has_op(s->type, SCHEMA_OP_FREE))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGE_CANNOT_REMOVE_VOLUMES, "storage '%s' can't remove volumes, so it can't be "
                                                                    "emptied: use `pvesm move` for each disk"),
                                 s->id);
        if (storage_config_is_enabled_on(s, c->node))
                strlist_append(nodes, c->node);
        MEMBER_EACH (m, c->members) {
                if (m->is_local || !storage_config_is_enabled_on(s, m->name))
                        continue;
                if (!s->is_shared || (nodes->n == 0 && m->is_online))
                        strlist_append(nodes, m->name);
        }
        if (nodes->n == 0)
                return error_set(err, -EHOSTDOWN,
                                 MSG(STORAGE_NO_NODE_ONLINE, "storage '%s' is on no node that is online"), s->id);
        return 0;
}

static int collect_volumes(Job *j, Planner *p, const char *node, struct storaged_error *err)
{
        AUTO(drain_volumes_deinit) DrainVolumes listed = { 0 };

        TRY(drain_list(j, p->drain, node, &listed, err));
        TRY(drain_find_stranded(j, p->drain, &p->scan, node, &listed, &p->plan, err));
        VEC_EACH (volume, &listed) {
                VEC_APPEND(&p->volumes, *volume);
                *volume = (DrainVolume) { 0 };
        }
        return 0;
}

/* Collects the volumes of one node. Any error except -ECANCELED becomes an obstacle in the plan. */
static int list_node(Job *j, Planner *p, const char *node)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = collect_volumes(j, p, node, &why);

        if (r == -ECANCELED)
                return r;
        if (r < 0)
                block_by_error(job_get_core(j), p, &(DrainVolume) { .node = xstrdup(node) }, &why);
        return 0;
}

/* --- finding out whether and how each target storage can take a volume */

static bool is_enabled_on(const Core *c, const char *storage, const char *node)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && storage_config_is_enabled_on(s, node);
}

static int ask_node(Job *j, Planner *p, const DrainVolume *v, const char *target, DrainOffer *ret,
                    struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        char text[STORAGED_ERROR_TEXT];
        const StorageConfig *s;

        if (!is_enabled_on(c, target, v->node)) {
                (void) snprintf(text, sizeof(text),
                                MSG(STORAGE_NOT_ENABLED_NODE, "storage '%s' is not enabled on node '%s'"), target,
                                v->node);
                drain_refusal_set(&ret->refusal, CAUSE_UNUSABLE, text,
                                  MSG(ENABLE_ADD_TARGET_NODE, "enable it there, or add a target that this node has"));
        } else {
                TRY(drain_try_move(j, p->drain, &p->scan, v, target, ret, err));
        }
        s = config_find(c->config, target);
        ret->is_shared = s && s->is_shared;
        ret->loses_nodes = !move_keeps_nodes(c, config_find(c->config, p->drain->storage), s);
        str_assign(&ret->target, target);
        str_assign(&ret->mover, v->node);
        return 0;
}

/*
 * Finds out whether and how the volume could move to `target`, and sets v->node to the node that would move it. Any
 * node that has both storages can move a shared volume, unless another node uses the volume.
 */
static int try_target(Job *j, Planner *p, DrainVolume *v, const char *target, DrainOffer *ret,
                      struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const char *source = p->drain->storage;
        const StorageConfig *s = config_find(c->config, source);
        bool is_shared = s && s->is_shared;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; is_shared && i < n && !is_enabled_on(c, target, v->node); i++)
                if (members[i].is_online && is_enabled_on(c, target, members[i].name) &&
                    is_enabled_on(c, source, members[i].name))
                        str_assign(&v->node, members[i].name);
        TRY(ask_node(j, p, v, target, ret, err));
        if (!is_shared || ret->refusal.cause != CAUSE_ELSEWHERE)
                return 0;
        if (ret->used_on)
                str_assign(&v->node, ret->used_on);
        drain_offer_deinit(ret);
        return ask_node(j, p, v, target, ret, err);
}

static int place_volume(Job *j, Planner *p, DrainVolume *v)
{
        const StrList *targets = &p->drain->record.targets;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(drain_offers_deinit) DrainOffers offers = { 0 };

        for (size_t i = 0; i < targets->n; i++) {
                int r;

                VEC_APPEND(&offers, (DrainOffer) { 0 });
                r = try_target(j, p, v, targets->items[i], &offers.items[i], &why);
                if (r == -ECANCELED)
                        return r;
                if (r < 0) {
                        block_by_error(job_get_core(j), p, v, &why);
                        return 0;
                }
        }
        return drain_place(&p->plan, v, &offers, p->drain->is_begun);
}

static int check_targets(const Core *c, const Drain *d, struct storaged_error *err)
{
        if (d->record.targets.n == 0)
                return error_set_param(err, -EINVAL, "to", MSG(NO_TARGET_STORAGE_GIVEN, "no target storage was given"));
        for (size_t i = 0; i < d->record.targets.n; i++) {
                const char *id = d->record.targets.items[i];

                if (!config_find(c->config, id))
                        return error_set_param(err, -EINVAL, "to",
                                               PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                               id);
                if (str_eq(id, d->storage))
                        return error_set_param(
                                err, -EINVAL, "to",
                                MSG(STORAGE_CANNOT_DRAINED_ITSELF, "storage '%s' can't be drained to itself"), id);
        }
        return 0;
}

/* Lists the volumes on the given nodes, and adds each volume to the plan. Returns 0 or -ECANCELED. */
static int fill_plan(Job *j, Planner *p, const StrList *nodes)
{
        VEC_EACH (node, nodes)
                TRY(list_node(j, p, *node));
        drain_sort(&p->volumes);
        VEC_EACH (volume, &p->volumes)
                TRY(place_volume(j, p, volume));
        return 0;
}

int drain_plan(Job *j, const Drain *d, DrainPlan *ret, struct storaged_error *err)
{
        AUTO(planner_deinit) Planner p = { .drain = d, .scan.round = now_usec() };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        int r;

        TRY(find_nodes(job_get_core(j), d, &nodes, err));
        TRY(check_targets(job_get_core(j), d, err));
        r = fill_plan(j, &p, &nodes);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_PLAN_DRAIN_STORAGE, "can't plan the drain of storage '%s': %s"),
                                 d->storage, strerror(-r));
        *ret = p.plan;
        ret->is_complete = true;
        p.plan = (DrainPlan) { 0 };
        return 0;
}
