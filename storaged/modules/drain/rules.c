/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The decisions of a drain: where each volume goes, what may be moved or deleted now, and when to give up. */
#include "modules/drain/plan.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ROUNDS_WITHOUT_PROGRESS_MAX 3
#define PAUSE_MAX_SECONDS 15u

static int compare_volumes(const void *pa, const void *pb)
{
        const DrainVolume *a = pa, *b = pb;
        int order = !a->template - !b->template;

        if (order == 0)
                order = (a->size < b->size) - (a->size > b->size);
        return order != 0 ? order : strcmp(a->volid, b->volid);
}

void drain_sort(DrainVolumes *volumes)
{
        if (volumes->n > 0)
                qsort(volumes->items, volumes->n, sizeof(*volumes->items), compare_volumes);
}

/* --- choosing the target storage for a volume */

/* Returns the name of the space that the offer would use, which the caller frees. */
static char *name_place(const DrainOffer *o)
{
        return o->is_shared ? xstrdup(o->target) : xasprintf("%s/%s", o->target, o->mover ?: "");
}

static char *name_layer(const DrainOffer *o, const char *file)
{
        AUTO(freep) char *place = name_place(o);

        return xasprintf("%s/%s", place, file);
}

/* Takes the layers of a backup out of the offer's needed space if an earlier move of the plan brings them along. */
static void discount_layers(const DrainPlan *plan, DrainOffer *o)
{
        if (!json_object_is_type(o->layers, json_type_object))
                return;
        json_object_object_foreach (o->layers, file, bytes) {
                AUTO(freep) char *key = name_layer(o, file);

                if (json_get(plan->layers, key))
                        o->needed -= MIN(o->needed, json_object_get_uint64(bytes));
        }
}

static void note_layers(DrainPlan *plan, const DrainOffer *o)
{
        if (!json_object_is_type(o->layers, json_type_object))
                return;
        if (!plan->layers)
                plan->layers = json_empty_object();
        json_object_object_foreach (o->layers, file, bytes) {
                AUTO(freep) char *key = name_layer(o, file);

                JSON_SET(plan->layers, J_VALUE(key, json_object_get(bytes)));
        }
}

/* Returns the free space that the moves planned so far leave on the target storage of `o`. */
static uint64_t get_space_left(const DrainPlan *plan, const DrainOffer *o)
{
        AUTO(freep) char *key = name_place(o);
        const uint64_t avail = o->has_avail ? o->avail : INT64_MAX, needed = json_get_uint(plan->needed, key, 0);

        return avail - MIN(needed, avail);
}

static bool joins_template(const DrainPlan *plan, const DrainVolume *v, const DrainOffer *o)
{
        const char *target = v->base ? json_get_string(plan->template_targets, v->base) : NULL;

        return o->link == LINK_KEPT || str_eq(target, o->target);
}

/*
 * Scores a target storage by what the volume would keep there. Its snapshots matter most, then the nodes that can use
 * it, and then the link to its template. A higher score is better.
 */
static int score_offer(const DrainPlan *plan, const DrainVolume *v, const DrainOffer *o)
{
        const bool keeps_nodes = !o->loses_nodes && !o->loses_failover;

        return 4 * (o->snapshots.fate != SNAPSHOTS_LOST) + 2 * keeps_nodes + joins_template(plan, v, o);
}

static bool is_better(const DrainPlan *plan, const DrainVolume *v, const DrainOffer *o, const DrainOffer *best)
{
        int order = best ? score_offer(plan, v, o) - score_offer(plan, v, best) : 1;

        if (order == 0 && o->layers && o->needed != best->needed) /* a backup joins the layers that it builds on */
                return o->needed < best->needed;
        return order != 0 ? order > 0 : get_space_left(plan, o) > get_space_left(plan, best);
}

/* Marks a target storage as refused if a single move would accept it, but a drain must not. */
static void review_offer(const DrainPlan *plan, DrainOffer *o)
{
        char text[STORAGED_ERROR_TEXT];
        uint64_t left;

        if (o->snapshots.are_referenced && (o->is_possible || o->refusal.cause == CAUSE_SNAPSHOTS)) {
                o->is_possible = false;
                drain_refusal_set(&o->refusal, CAUSE_SNAPSHOTS,
                                  MSG(SNAPSHOTS_CANNOT_GO_ALONG_GUEST,
                                      "its snapshots can't go along, and its guest still refers to them"),
                                  MSG(DELETE_GUEST_SNAPSHOTS_FIRST, "delete the guest's snapshots first"));
                return;
        }
        left = get_space_left(plan, o);
        if (!o->is_possible || o->needed <= left)
                return;
        o->is_possible = false;
        (void) snprintf(text, sizeof(text),
                        MSG(NEEDS_KIB_BUT_OTHER_VOLUMES_LEAVE,
                            "it needs %" PRIu64 " KiB, but the other volumes leave only %" PRIu64
                            " KiB on storage '%s'"),
                        o->needed / 1024, left / 1024, o->target);
        drain_refusal_set(&o->refusal, CAUSE_SPACE, text,
                          MSG(FREE_SOME_SPACE_ADD_TARGET, "free some space, or add a target"));
}

static void summarize_move(DrainPlan *plan, const DrainMove *m)
{
        AUTO(freep) char *on_node = xasprintf("%s/%s", m->target, m->volume.node);

        if (!plan->needed) {
                plan->needed = json_empty_object();
                plan->template_targets = json_empty_object();
        }
        alloc_check(json_increase(plan->needed, m->target, m->needed) >= 0);
        alloc_check(json_increase(plan->needed, on_node, m->needed) >= 0);
        if (m->volume.template)
                JSON_SET(plan->template_targets, J_STRING(m->volume.template, m->target));
}

static void add_move(DrainPlan *plan, DrainVolume *v, DrainOffer *o)
{
        DrainMove move = { .volume = *v,
                           .target = TAKE(o->target),
                           .format = TAKE(o->format),
                           .method = TAKE(o->method),
                           .loses_snapshots = o->snapshots.fate == SNAPSHOTS_LOST,
                           .loses_nodes = o->loses_nodes,
                           .loses_failover = o->loses_failover != NULL,
                           .loses_backups = o->loses_backups,
                           .needed = o->needed };

        assert(o->is_possible && !o->snapshots.are_referenced && o->mover);
        *v = (DrainVolume) { 0 };
        str_assign(&move.volume.node, o->mover);
        VEC_APPEND(&plan->moves, move);
        summarize_move(plan, &move);
}

/*
 * Scores a target's reason for refusing a volume by how useful its suggested remedy is. A target that does not allow
 * the volume's content type scores lowest, and a problem of the volume itself scores highest.
 */
static int score_refusal(const DrainRefusal *why)
{
        if (why->cause == CAUSE_CONTENT)
                return 1;
        if (why->cause == CAUSE_MOVED || why->cause == CAUSE_ONLY_COPY || why->cause == CAUSE_MOVING)
                return 3;
        return 2;
}

/* Adds the volume to the plan as blocked, with the reasons of all targets and the remedy of the refusal `why`. */
static void add_obstacle(DrainPlan *plan, DrainVolume *v, const DrainOffers *offers, const DrainRefusal *why)
{
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        const char *remedy =
                why->remedy ?: MSG(ADD_ANOTHER_TARGET_REMOVE_VOLUME, "add another target, or remove the volume");

        if (why->cause == CAUSE_MOVED)
                remedy = MSG(REMOVE_FREE_IF_NO_LONGER_NEED, "remove it with 'pvesm free' if you no longer need it");
        VEC_EACH (o, offers) {
                const char *reason = o->refusal.reason;

                if (reason && !(reasons.data && strstr(reasons.data, reason)))
                        strbuf_addf(&reasons, "%s%s", reasons.len > 0 ? "; " : "", reason);
        }
        drain_plan_block(plan, v, NULL, why->cause == CAUSE_OTHER && !why->code ? CAUSE_UNSUPPORTED : why->cause,
                         reasons.data ?: MSG(NO_TARGET_CAN_HOLD, "no target can hold it"), remedy);
        str_assign(&plan->blocked.items[plan->blocked.n - 1].refusal.code, why->code);
}

static void add_refused(DrainPlan *plan, DrainVolume *volume, const DrainOffers *offers, const DrainRefusal *why,
                        bool is_begun)
{
        assert(why);
        /*
         * Leave a symbolic link out of the plan, because it holds no data. drain_find_stranded() reports the links that
         * guests need.
         */
        if (why->cause == CAUSE_LINK)
                return;
        if (why->cause != CAUSE_MOVED || !is_begun) {
                add_obstacle(plan, volume, offers, why);
                return;
        }
        VEC_APPEND(&plan->old, *volume);
        *volume = (DrainVolume) { 0 };
}

int drain_place(DrainPlan *plan, DrainVolume *volume, DrainOffers *offers, bool is_begun)
{
        const DrainRefusal *why = NULL;
        DrainOffer *best = NULL;

        assert(volume->volid && offers->n > 0);
        VEC_EACH (o, offers) {
                discount_layers(plan, o);
                review_offer(plan, o);
                if (o->is_possible && is_better(plan, volume, o, best))
                        best = o;
                if (!o->is_possible && (!why || score_refusal(&o->refusal) > score_refusal(why)))
                        why = &o->refusal;
        }
        if (!best) {
                add_refused(plan, volume, offers, why, is_begun);
                return 0;
        }
        note_layers(plan, best);
        add_move(plan, volume, best);
        return 0;
}

/* --- deciding what may be moved or deleted now, and when to retry */

bool drain_plan_is_empty(const DrainPlan *plan)
{
        return plan->is_complete && plan->moves.n + plan->blocked.n + plan->old.n == 0;
}

const DrainObstacle *drain_find_obstacle(const DrainPlan *plan, enum drain_cause cause)
{
        VEC_EACH (o, &plan->blocked)
                if (o->refusal.cause == cause)
                        return o;
        return NULL;
}

const DrainObstacle *drain_find_transient_obstacle(const DrainPlan *plan)
{
        const DrainObstacle *silent_node = drain_find_obstacle(plan, CAUSE_UNREACHABLE);

        return silent_node ?: drain_find_obstacle(plan, CAUSE_MOVING);
}

static bool is_clone_of(const DrainVolume *clone, const DrainVolume *template)
{
        return clone->base && str_eq(clone->base, template->template);
}

bool drain_may_delete(const DrainPlan *plan, const DrainVolume *old)
{
        assert(plan->is_complete);
        if (!old->template)
                return true;
        VEC_EACH (m, &plan->moves)
                if (is_clone_of(&m->volume, old))
                        return false;
        VEC_EACH (o, &plan->blocked)
                if (is_clone_of(&o->volume, old))
                        return false;
        VEC_EACH (v, &plan->old)
                if (is_clone_of(v, old))
                        return false;
        return true;
}

static bool are_of_one_guest(const DrainVolume *a, const DrainVolume *b)
{
        GuestBackupName x, y;

        if (guest_backup_name_parse(a->volid ?: "", &x) && guest_backup_name_parse(b->volid ?: "", &y))
                return str_eq(x.uuid, y.uuid);
        return a->vmid > 0 && a->vmid == b->vmid;
}

bool drain_may_start(const DrainPlan *plan, const DrainMove *move)
{
        if (move->state != DRAIN_MOVE_WAITING)
                return false;
        VEC_EACH (other, &plan->moves) {
                if (other->state != DRAIN_MOVE_DONE && is_clone_of(&move->volume, &other->volume))
                        return false;
                if (other->state == DRAIN_MOVE_RUNNING && are_of_one_guest(&move->volume, &other->volume))
                        return false;
        }
        return true;
}

uint64_t drain_share_rate(uint64_t rate, size_t n_left, size_t parallel)
{
        uint64_t kib;

        assert(n_left > 0 && parallel > 0);
        kib = rate / 1024 / (n_left < parallel ? n_left : parallel);
        return rate > 0 && kib == 0 ? 1 : kib;
}

int drain_next_pause(DrainBackoff *p, enum drain_round round)
{
        switch (round) {
        case ROUND_ADVANCED:
                *p = (DrainBackoff) { 0 };
                break;
        case ROUND_HELD_UP:
                p->n_held_up += p->n_held_up < PAUSE_MAX_SECONDS;
                p->n_without_progress = 0;
                break;
        case ROUND_NO_PROGRESS:
                if (++p->n_without_progress == ROUNDS_WITHOUT_PROGRESS_MAX)
                        return -1;
                break;
        }
        return (int) (p->n_without_progress + p->n_held_up);
}
