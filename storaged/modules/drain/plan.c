/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frees the parts of a plan, and converts them from the answers of nodes and to the answer of the API. */
#include "modules/drain/plan.h"

#include <assert.h>

#include "base/alloc.h"
#include "wire/json-literal.h"

static const char *const causes[] = {
        [CAUSE_BACKING] = "backing",       [CAUSE_CONTENT] = "content",
        [CAUSE_ELSEWHERE] = "elsewhere",   [CAUSE_LINK] = "link",
        [CAUSE_MOVED] = "moved",           [CAUSE_MOVING] = "moving",
        [CAUSE_ONLY_COPY] = "only-copy",   [CAUSE_REFERENCED] = "referenced",
        [CAUSE_SNAPSHOTS] = "snapshots",   [CAUSE_SPACE] = "space",
        [CAUSE_UNLISTED] = "unlisted",     [CAUSE_UNREACHABLE] = "unreachable",
        [CAUSE_UNREADABLE] = "unreadable", [CAUSE_UNSUPPORTED] = "unsupported",
        [CAUSE_UNUSABLE] = "unusable",
};
static const char *const fates[] = { [SNAPSHOTS_MOVED] = "moved", [SNAPSHOTS_LOST] = "lost" };
static const char *const links[] = { [LINK_KEPT] = "kept", [LINK_FLATTENED] = "flattened" };

/* clang-format off */
/* The JSON fields of a DrainVolume inside type T. `in` is the prefix of the members: "volume." or nothing. */
#define VOLUME_FIELDS(T, in)                                          \
        JSON_STRING(T, in node, "node"),                              \
        JSON_STRING(T, in volid, "volid"),                            \
        JSON_UINT(T, in vmid, "vmid", JSON_IF(T, in has_vmid)),       \
        JSON_UINT(T, in size, "size", JSON_IF(T, in has_size)),       \
        JSON_STRING(T, in template, "template"),                      \
        JSON_STRING(T, in base, "base")

/*
 * The JSON fields that say why a volume can't move. "code" is also read as a string, so that a code without an enum
 * value can still be passed on.
 */
#define REFUSAL_FIELDS(T)                                             \
        JSON_ENUM(T, refusal.cause, "code", causes, JSON_LENIENT),    \
        JSON_STRING(T, refusal.code, "code"),                         \
        JSON_STRING(T, refusal.reason, "reason"),                     \
        JSON_STRING(T, refusal.remedy, "remedy")
/* clang-format on */

static const JsonField snapshot_fields[] = {
        JSON_ENUM(struct DrainSnapshots, fate, "fate", fates, JSON_LENIENT),
        JSON_BOOL(struct DrainSnapshots, are_referenced, "referenced"),
        { 0 },
};

static const JsonField offer_fields[] = {
        JSON_STRING(DrainOffer, target, "storage", JSON_REQUIRED),
        JSON_BOOL(DrainOffer, is_possible, "possible"),
        REFUSAL_FIELDS(DrainOffer),
        JSON_STRING(DrainOffer, used_on, "node"),
        JSON_STRING(DrainOffer, format, "format"),
        JSON_STRING(DrainOffer, method, "method"),
        JSON_UINT(DrainOffer, needed, "needed", JSON_LENIENT),
        JSON_UINT(DrainOffer, avail, "avail", JSON_LENIENT, JSON_IF(DrainOffer, has_avail)),
        JSON_TREE(DrainOffer, layers, "layers"),
        JSON_STRUCT(DrainOffer, snapshots, "snapshots", snapshot_fields),
        JSON_STRING(DrainOffer, loses_failover, "loses_failover"),
        JSON_BOOL(DrainOffer, loses_backups, "loses_backups"),
        JSON_ENUM(DrainOffer, link, "linked", links, JSON_LENIENT),
        { 0 },
};

static const JsonField volume_fields[] = { VOLUME_FIELDS(DrainVolume, ), { 0 } };

static const JsonField move_fields[] = {
        VOLUME_FIELDS(DrainMove, volume.),
        JSON_STRING(DrainMove, target, "target"),
        JSON_STRING(DrainMove, format, "format"),
        JSON_STRING(DrainMove, method, "method"),
        JSON_BOOL(DrainMove, loses_snapshots, "loses_snapshots"),
        JSON_BOOL(DrainMove, loses_nodes, "loses_nodes"),
        JSON_BOOL(DrainMove, loses_failover, "loses_failover"),
        JSON_BOOL(DrainMove, loses_backups, "loses_backups"),
        { 0 },
};

static const JsonField obstacle_fields[] = {
        VOLUME_FIELDS(DrainObstacle, volume.),
        JSON_STRING(DrainObstacle, guest, "guest"),
        REFUSAL_FIELDS(DrainObstacle),
        { 0 },
};

static const JsonField plan_fields[] = {
        JSON_STRUCTS(DrainPlan, blocked, "blocked", obstacle_fields, JSON_ALWAYS),
        JSON_STRUCTS(DrainPlan, moves, "moves", move_fields, JSON_ALWAYS),
        JSON_STRUCTS(DrainPlan, old, "old", volume_fields, JSON_ALWAYS),
        { 0 },
};

int drain_offer_from_json(json_object *row, DrainOffer *ret)
{
        return json_struct_read(offer_fields, row, ret, NULL);
}

int drain_plan_write(const DrainPlan *plan, json_object *answer)
{
        return json_struct_write(plan_fields, plan, answer);
}

void drain_plan_deinit(DrainPlan *plan)
{
        for (size_t i = 0; i < plan->moves.n; i++)
                free(plan->moves.items[i].upid);
        json_object_put(plan->needed);
        json_object_put(plan->layers);
        json_object_put(plan->template_targets);
        json_object_put(plan->reasons);
        json_struct_deinit(plan_fields, plan);
        *plan = (DrainPlan) { 0 };
}

void drain_volumes_deinit(DrainVolumes *volumes)
{
        for (size_t i = 0; i < volumes->n; i++)
                json_struct_deinit(volume_fields, &volumes->items[i]);
        VEC_DEINIT(volumes);
}

void drain_offer_deinit(DrainOffer *offer)
{
        json_struct_deinit(offer_fields, offer);
        free(offer->mover);
        *offer = (DrainOffer) { 0 };
}

void drain_offers_deinit(DrainOffers *offers)
{
        for (size_t i = 0; i < offers->n; i++)
                drain_offer_deinit(&offers->items[i]);
        VEC_DEINIT(offers);
}

void drain_refusal_set(DrainRefusal *refusal, enum drain_cause cause, const char *reason, const char *remedy)
{
        assert(reason && remedy);
        refusal->cause = cause;
        free(TAKE(refusal->code));
        str_assign(&refusal->reason, reason);
        str_assign(&refusal->remedy, remedy);
}

void drain_plan_block(DrainPlan *plan, DrainVolume *volume, const char *guest, enum drain_cause cause,
                      const char *reason, const char *remedy)
{
        DrainObstacle o = { .volume = *volume, .guest = xstrdup(guest) };

        drain_refusal_set(&o.refusal, cause, reason, remedy);
        *volume = (DrainVolume) { 0 };
        VEC_APPEND(&plan->blocked, o);
        if (!plan->reasons)
                plan->reasons = json_empty_object();
        if (reason)
                JSON_SET(plan->reasons, J_BOOLEAN(reason, true));
}

void drain_plan_block_node(DrainPlan *plan, const char *node, const char *guest, enum drain_cause cause,
                           const char *reason, const char *remedy)
{
        DrainVolume none = { .node = xstrdup(node) };

        drain_plan_block(plan, &none, guest, cause, reason, remedy);
}
