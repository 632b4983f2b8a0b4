/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gathers the facts for a plan: which volumes there are, and what each target offers for each of them, as the node that
 * would move it sees that. rules.c chooses among the offers.
 */
#include "cluster/membership.h"
#include "core/config/config.h"
#include "modules/drain/parts.h"

typedef struct Planner {
        const Drain *drain;
        DrainScan survey;
        DrainVolumes volumes;
        DrainPlan plan;
} Planner;

static void planner_deinit(Planner *p)
{
        inventory_deinit(&p->survey.here.guests);
        drain_volumes_deinit(&p->volumes);
        drain_plan_deinit(&p->plan);
}

/* Takes `v`. */
static int block_by_error(const Core *c, Planner *p, DrainVolume *v, const struct storaged_error *why)
{
        if (drain_is_unreachable(c, v->node, why->code))
                return drain_plan_block(&p->plan, v, NULL, CAUSE_UNREACHABLE, why->text, "bring the node back");
        return drain_plan_block(&p->plan, v, NULL, CAUSE_UNREADABLE, why->text, "run 'pvesm doctor' on that node");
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
        if (s->type && s->type->has_plugin && !type_has_op(s->type, SCHEMA_OP_FREE))
                return error_set(
                        err, -EOPNOTSUPP,
                        "storage '%s' can't remove volumes, so it can't be emptied: use `pvesm move` for each disk",
                        s->id);
        if (storage_config_is_enabled_on(s, c->node))
                r = strlist_adds(homes, c->node);
        for (size_t i = 0; r >= 0 && i < n; i++)
                if (!members[i].is_local && storage_config_is_enabled_on(s, members[i].name) &&
                    (!s->is_shared || (homes->n == 0 && members[i].is_online)))
                        r = strlist_adds(homes, members[i].name);
        return r < 0 || homes->n > 0 ? r
                                     : error_set(err, -EHOSTDOWN, "storage '%s' is on no node that is online", s->id);
}

static int list_node(Job *j, Planner *p, const char *node)
{
        AUTO(drain_volumes_deinit) DrainVolumes listed = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        DrainVolume all = { 0 };
        int r = drain_list(j, p->drain, node, &listed, &why);

        if (r >= 0)
                r = drain_find_stranded(j, p->drain, &p->survey, node, &listed, &p->plan, &why);
        if (r == -ECANCELED)
                return r;
        if (r < 0)
                return drain_set_text(&all.node, node) ?: block_by_error(job_get_core(j), p, &all, &why);
        for (size_t i = 0; i < listed.n; i++) {
                if (VEC_PUSH(&p->volumes, listed.items[i]) < 0)
                        return -ENOMEM;
                listed.items[i] = (DrainVolume) { 0 };
        }
        return 0;
}

/* --- what the targets offer */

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

static bool is_on(const Core *c, const char *storage, const char *node)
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

        if (!is_on(c, target, v->node)) {
                (void) snprintf(text, sizeof(text), "storage '%s' is not enabled on node '%s'", target, v->node);
                if (drain_refusal_set(&ret->refusal, CAUSE_UNUSABLE, text,
                                      "enable it there, or add a target that this node has") < 0)
                        return error_oom(err);
        } else if (drain_try_move(j, p->drain, &p->survey, v, target, ret, err) < 0) {
                return err->code;
        }
        s = config_find(c->config, target);
        ret->is_shared = s && s->is_shared;
        ret->loses_nodes = !keeps_nodes(c, p->drain->storage, target);
        return drain_set_text(&ret->target, target) < 0 || drain_set_text(&ret->mover, v->node) < 0 ? error_oom(err)
                                                                                                    : 0;
}

/* Any node that has both storages can move a shared volume, unless another one uses it. Updates the volume's node. */
static int try_target(Job *j, Planner *p, DrainVolume *v, const char *target, DrainOffer *ret,
                      struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const char *source = p->drain->storage;
        const StorageConfig *s = config_find(c->config, source);
        bool is_shared = s && s->is_shared;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r;

        for (size_t i = 0; is_shared && i < n && !is_on(c, target, v->node); i++)
                if (members[i].is_online && is_on(c, target, members[i].name) && is_on(c, source, members[i].name))
                        (void) drain_set_text(&v->node, members[i].name); /* else the target is refused */
        r = ask_node(j, p, v, target, ret, err);
        if (r < 0 || !is_shared || ret->refusal.cause != CAUSE_ELSEWHERE)
                return r;
        if (drain_set_text(&v->node, ret->used_on ?: v->node) < 0)
                return error_oom(err);
        drain_offer_deinit(ret);
        return ask_node(j, p, v, target, ret, err);
}

static int place(Job *j, Planner *p, DrainVolume *v)
{
        const StrList *targets = &p->drain->record.targets;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(drain_offers_deinit) DrainOffers offers = { 0 };

        for (size_t i = 0; i < targets->n; i++) {
                int r = VEC_PUSH(&offers, (DrainOffer) { 0 });

                if (r < 0)
                        return r;
                r = try_target(j, p, v, targets->items[i], &offers.items[i], &why);
                if (r < 0)
                        return r == -ECANCELED ? r : block_by_error(job_get_core(j), p, v, &why);
        }
        return drain_place(&p->plan, v, &offers, p->drain->is_begun);
}

static int check_targets(const Core *c, const Drain *d, struct storaged_error *err)
{
        if (d->record.targets.n == 0)
                return error_set_param(err, -EINVAL, "to", "no target storage was given");
        for (size_t i = 0; i < d->record.targets.n; i++) {
                const char *id = d->record.targets.items[i];

                if (!config_find(c->config, id))
                        return error_set_param(err, -EINVAL, "to", "storage '%s' does not exist", id);
                if (str_eq(id, d->storage))
                        return error_set_param(err, -EINVAL, "to", "storage '%s' can't be drained to itself", id);
        }
        return 0;
}

int drain_plan(Job *j, const Drain *d, DrainPlan *ret, struct storaged_error *err)
{
        AUTO(planner_deinit) Planner p = { .drain = d, .survey.round = now_usec() };
        AUTO(strlist_deinit) StrList homes = STRLIST_INIT;
        int r = find_homes(job_get_core(j), d, &homes, err);

        if (r >= 0)
                r = check_targets(job_get_core(j), d, err);
        for (size_t i = 0; r >= 0 && i < homes.n; i++)
                r = list_node(j, &p, homes.items[i]);
        drain_sort(&p.volumes);
        for (size_t i = 0; r >= 0 && i < p.volumes.n; i++)
                r = place(j, &p, &p.volumes.items[i]);
        if (r == -ENOMEM || r == -ECANCELED)
                return error_set(err, r, "can't plan the drain of storage '%s': %s", d->storage, strerror(-r));
        if (r < 0)
                return r;
        *ret = p.plan;
        ret->is_complete = true;
        p.plan = (DrainPlan) { 0 };
        return 0;
}
