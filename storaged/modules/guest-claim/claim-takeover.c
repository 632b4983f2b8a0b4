/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes a volume over from a lost node for a guest whose configuration is on this node.
 *
 * That configuration is no proof that the other node has stopped. It is the administrator's word only if the
 * administrator has moved it here. If Proxmox VE's HA has moved it without waiting for a watchdog, this file gets the
 * proof by fencing the node: HA expected that node to be reset, so the site has asked for that.
 */
#include "modules/guest-claim/claim-parts.h"

#include "base/alloc.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/nodes/fenced.h"
#include "core/record-kinds.h"
#include "core/storage/managed.h"
#include "core/volume/access.h"
#include "core/volume/held.h"
#include "core/volume/settle.h"
#include "core/volume/state.h"
#include "modules/guest-claim/pve-ha.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/inventory-index.h"
#include "wire/command-name.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define START_BLOCKED_ALARM "start-blocked"

/* One volume that a lost node holds, and the guest of this node that needs it. */
typedef struct Obstacle {
        const char *volid, *holder;
        const Guest *guest;
        char storage[STORAGE_ID_MAX];
        ProofQuestion question;
        enum guest_mover mover;
        enum ha_verdict verdict;
} Obstacle;

static bool names_volume(const Guest *g, const char *volid)
{
        return guest_find_disk_ref(g, volid) != NULL;
}

/* `guests` has the configurations of all nodes, and the guests that the holder has published. */
static enum guest_mover find_mover(const Obstacle *o, const Inventory *guests, const HaFacts *ha)
{
        MoverFacts f = { .is_recovered = claim_is_recovered(ha, o->guest->id, o->guest->node),
                         .are_ha_guests_known = ha->is_readable && !ha->loss.has_gap,
                         .is_old_guest = strlist_has(&ha->loss.old_guests, o->guest->id) };

        INVENTORY_EACH_WITH_VOLUME (g, guests, o->volid) {
                if (!names_volume(g, o->volid))
                        continue;
                f.is_named_on_holder |= str_eq(g->node, o->holder);
                f.has_ha_guest |= strlist_has(&ha->loss.ha_guests, g->id);
        }
        return claim_judge_mover(&f);
}

static int read_guests(Job *j, const char *volid, const char *holder, Inventory *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList silent = STRLIST_INIT;

        strlist_append(&silent, holder);
        TRY(job_inventory_of_configs(j, volid, ret, err));
        return job_add_published_guests(j, &silent, ret, err);
}

/* Completes `o`, of which the first three members are set. */
static int examine(Job *j, Obstacle *o, const VolumeRecords *v, const Inventory *guests, struct storaged_error *err)
{
        AUTO(ha_facts_deinit) HaFacts ha = { 0 };
        const char *volname;

        TRY(volid_split(o->volid, o->storage, &volname, err));
        TRY(job_pve_ha_observe(j, o->holder, &ha, err));
        /* Without a majority, or about a former member, nothing can be observed. The proof alone decides then. */
        ha.is_readable |= !ha.node;
        o->mover = find_mover(o, guests, &ha);
        o->verdict = claim_judge_ha(&ha);
        o->question = (ProofQuestion) { .node = o->holder,
                                        .storage = o->storage,
                                        .word = o->mover == MOVER_ADMINISTRATOR ? WORD_VOUCHED : WORD_NONE,
                                        .volid = o->volid,
                                        .boot = volume_get_holder_boot(v, o->holder) };
        return 0;
}

static int refuse(const Obstacle *o, struct storaged_error *err)
{
        const char *volid = command_name_argument(o->volid, "VOLUME");

        if (o->mover == MOVER_NOBODY)
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = o->guest->id, .volume = o->volid, .node = o->holder),
                        MSG(CANNOT_VOLUME_BECAUSE_LOST_NODE,
                            "guest %s can't have volume '%s', because a guest on the lost node '%s' has it, "
                            "too, and may still be running: run `pvesm fence %s`, or power that node off and "
                            "run `pvesm activate %s --force`"),
                        o->guest->id, o->volid, o->holder, o->holder, volid);
        return error_set_about(
                err, -EBUSY, ABOUT(.guest = o->guest->id, .volume = o->volid, .node = o->holder),
                MSG(CANNOT_VOLUME_BECAUSE_LOST_NODE_WRITE,
                    "guest %s can't have volume '%s', because the lost node '%s' may still write to it; no "
                    "watchdog is known to have reset that node: run `pvesm fence %s`, or power it off and run "
                    "`pvesm activate %s --force`"),
                o->guest->id, o->volid, o->holder, o->holder, volid);
}

/* --- getting a proof for a guest's start */

static int list_managed_storages(Job *j, const Guest *g, StrList *ret, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                char storage[STORAGE_ID_MAX];
                const StorageConfig *s;
                const char *volname;

                if (!n->volid || !disk_ref_is_current(n) || !disk_ref_is_exclusive(n))
                        continue;
                if (volid_split(n->volid, storage, &volname, NULL) < 0 || strlist_has(ret, storage))
                        continue;
                s = config_find(job_get_core(j)->config, storage);
                if (s && s->is_shared && TRY(job_managed_get(j, storage, err)))
                        strlist_append(ret, storage);
        }
        return 0;
}

static int fence_holder(Job *j, const Obstacle *o, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory here = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        /* The guest is read again, because an inventory for one volume may lack its other disks. */
        TRY(job_read_configs(j, job_get_core(j)->node, &here, err));
        strlist_append(&storages, o->storage);
        INVENTORY_EACH (g, &here)
                if (str_eq(g->id, o->guest->id))
                        TRY(list_managed_storages(j, g, &storages, err));
        r = MODULE_CALL(fence_for_recovery, -EOPNOTSUPP, j, o->holder, &storages, &why);
        if (r >= 0 || r == -ECANCELED)
                return job_check_stop(j, err);
        return error_set_about(
                err, -EBUSY, ABOUT(.guest = o->guest->id, .volume = o->volid, .node = o->holder),
                MSG(CANNOT_VOLUME_BECAUSE_NODE,
                    "guest %s can't have volume '%s', because node '%s' had no armed watchdog and can't be "
                    "fenced (%.400s): power it off, and run `pvesm activate %s --force`"),
                o->guest->id, o->volid, o->holder, why.text, command_name_argument(o->volid, "VOLUME"));
}

static bool is_being_fenced(Job *j, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *fences = NULL;

        return job_fenced_read(j, &fences, &ignored) >= 0 &&
               str_eq(json_get_string(json_get(fences, node), "state"), "fencing");
}

/* Returns 0 if there is a proof now, CLAIM_E_WAIT with the reason in `err` if one may come by itself, or an error. */
static int get_proof(Job *j, const Claim *c, const Obstacle *o, struct storaged_error *err)
{
        int r = job_proof_require(j, &o->question, err);

        if (r >= 0)
                return 0;
        if (r != -EBUSY)
                return r;
        if (o->mover == MOVER_ADMINISTRATOR)
                return CLAIM_E_WAIT;
        if (o->mover == MOVER_HA && c->call.op == VOLUME_ACTIVATE)
                return fence_holder(j, o, err);
        r = refuse(o, err);
        return o->verdict == HA_PENDING || is_being_fenced(j, o->holder) ? CLAIM_E_WAIT : r;
}

int claim_prove_holders_gone(Job *j, const Claim *c, const VolumeRecords *v, enum proof_word *ret_word,
                             struct storaged_error *err)
{
        const char *holders[2];
        const size_t n = volume_list_other_holders(v, c->core->node, holders);
        enum proof_word word = WORD_VOUCHED;

        for (size_t i = 0; i < n; i++) {
                AUTO(inventory_deinit) Inventory guests = { 0 };
                Obstacle o = { c->volid, holders[i] };

                TRY(read_guests(j, c->volid, o.holder, &guests, err));
                o.guest = inventory_find_configured(&guests, c->volid, c->core->node);
                if (!o.guest)
                        return volume_refuse(v, err);
                TRY(examine(j, &o, v, &guests, err));
                if (TRY(get_proof(j, c, &o, err)) == CLAIM_E_WAIT)
                        return CLAIM_E_WAIT;
                if (o.question.word == WORD_NONE)
                        word = WORD_NONE;
        }
        *ret_word = word;
        return 0;
}

/* --- reporting the guests of this node that can't start, by a dry run of the code above */

/* Checks that `activate --force` would count against the lost node, at the latest after --gone-after. */
static int check_force_counts(Job *j, const char *volid, const char *lost, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const ProofQuestion q = { lost, storage, WORD_VOUCHED, volid, .skips_wait = true };
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        return job_proof_require(j, &q, err);
}

/* --force does not count against a node that storaged's HA has not reset, so an HA guest needs another command. */
static const char *advise_on_proof(Problems *list, const Settling *s, const char *lost)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (s->is_for_ha_guest)
                return problem_text(
                        list,
                        MSG(RUN_FENCE_POWER_NODE_OFF_HA,
                            "run `pvesm fence %s`, or power that node off and run `ha-manager confirm-off %s`"),
                        lost, lost);
        if (check_force_counts(list->job, s->volid, lost, &why) < 0)
                return problem_text(list, "%s", why.text);
        return problem_text(list,
                            MSG(RUN_FENCE_POWER_NODE_OFF_ACTIVATE,
                                "run `pvesm fence %s`, or power that node off and run `pvesm activate %s --force`"),
                            lost, command_name_argument(s->volid, "VOLUME"));
}

static void report_missing_proof(Problems *list, const char *guest, const Settling *s, const char *lost)
{
        Problem p = { "GUEST_START_BLOCKED", SEVERITY_ERROR, .member = lost, .guest = guest,
                      .alarm = { START_BLOCKED_ALARM } };

        p.remedy = advise_on_proof(list, s, lost);
        problem_add(list, &p,
                    MSG(CANNOT_START_BECAUSE_LOST_NODE,
                        "guest %s can't start, because the lost node '%s' may still write to its disk '%s': %s"),
                    guest, lost, s->volid, p.remedy);
}

static const char *advise_on_move_state(Problems *list, const VolumeRecords *v, const char *volid)
{
        if (v->move_state.state != MOVE_PHASE_MERGING)
                return problem_text(list, "find out which copy has the data, and run `pvesm unmark %s`", volid);
        return problem_text(list,
                            MSG(DO_FINISH_MERGE_OR_UNMARK,
                                "if the task's log shows a completed block job, run `pvesm snapshot finish-merge %s`, "
                                "and otherwise `pvesm unmark %s`"),
                            volid, volid);
}

/* For a volume with a move state of the lost node. Returns 1 if it has reported the guest. */
static int report_if_unsettled(Problems *list, const char *guest, const Settling *s, const char *lost,
                               struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *v = NULL;
        Problem p = { "GUEST_START_BLOCKED", SEVERITY_ERROR, .member = lost, .guest = guest,
                      .alarm = { START_BLOCKED_ALARM } };

        TRY(job_read_records(list->job, s->volid, &v, err));
        if (volume_access_next(v, &(VolumeAccess) { TO_TAKE_OVER, list->core->node }, &why) >= 0)
                return 0;
        if (volume_awaits_administrator(v)) {
                p.remedy = advise_on_move_state(list, v, command_name_argument(s->volid, "VOLUME"));
                problem_add(list, &p, "guest %s can't start: %s", guest, why.text);
                return 1;
        }
        if (TRY(job_settle_find_proof(list->job, s, s->volid, lost, err)) != PROOF_NONE)
                return 0;
        report_missing_proof(list, guest, s, lost);
        return 1;
}

/* HA gives a stopped guest to another node without a proof, but the work that was left on its disks needs one. */
static int report_ha_guests(Problems *list, const StrList *marked, const char *lost, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList reported = STRLIST_INIT;

        VEC_EACH (volid, marked) {
                AUTO(inventory_deinit) Inventory found = { 0 };
                const Settling s = { *volid, .is_for_ha_guest = true };

                TRY(job_add_ha_volumes(list->job, &(InventoryQuery) { INVENTORY_ALL, .volid = *volid }, &found, err));
                VEC_EACH (ha, &found.ha_volumes) {
                        if (!str_eq(ha->owner, list->core->node) || strlist_has(&reported, ha->name))
                                continue;
                        if (TRY(report_if_unsettled(list, ha->name, &s, lost, err)))
                                strlist_append(&reported, ha->name);
                }
        }
        return 0;
}

/* Returns 1 if it has reported the guest. */
static int report_if_blocked(Problems *list, const Inventory *guests, const Guest *g, const char *volid,
                             const char *holder, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        Obstacle o = { volid, holder, g };

        TRY(job_recall_lease(list->job, volid, &v, err));
        if (volume_is_held_by(v, list->core->node))
                return 0; /* the guest may well run here, and only its migration is unfinished */
        TRY(examine(list->job, &o, v, guests, err));
        o.question.skips_wait = true; /* a start that only waits for --gone-after needs no command */
        if (TRY(job_proof_find(list->job, &o.question, err)) != PROOF_NONE)
                return 0;
        report_missing_proof(list, g->id, &(Settling) { volid }, holder);
        return 1;
}

/* Lists the volumes that have a move state from this node. */
static int list_marked(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList states = { 0 };

        TRY(job_record_list(j, &volume_move_state_record_kind, &states, err));
        VEC_EACH (record, &states)
                if (str_eq(json_get_string(record->data, "node"), node))
                        strlist_append(ret, json_get_string(record->data, "volume") ?: "");
        return 0;
}

static int report_guests_behind(Problems *list, const char *holder, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT, marked = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };

        TRY(job_held_volumes(list->job, holder, &held, err));
        TRY(list_marked(list->job, holder, &marked, err));
        if (held.n == 0 && marked.n == 0)
                return 0;
        TRY(read_guests(list->job, NULL, holder, &guests, err));
        inventory_index_build(&guests);
        strlist_sort(&held);
        strlist_sort(&marked);
        INVENTORY_EACH (g, &guests) {
                if (!str_eq(g->node, list->core->node))
                        continue;
                GUEST_EACH_DISK_REF (n, g) {
                        if (!n->volid || !disk_ref_is_current(n))
                                continue;
                        if (sorted_has(&marked, n->volid) &&
                            TRY(report_if_unsettled(list, g->id, &(Settling) { n->volid }, holder, err)))
                                break;
                        if (sorted_has(&held, n->volid) &&
                            TRY(report_if_blocked(list, &guests, g, n->volid, holder, err)))
                                break;
                }
        }
        return report_ha_guests(list, &marked, holder, err);
}

void problems_of_blocked_starts(Problems *list)
{
        AUTO(strlist_deinit) StrList lost = STRLIST_INIT;
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!membership_is_settled(list->core->members) || !membership_is_quorate(list->core->members)) {
                problem_undecided(list, START_BLOCKED_ALARM, NULL);
                return;
        }
        MEMBER_EACH (m, list->core->members)
                if (!m->is_online)
                        strlist_append(&lost, m->name);
        VEC_EACH (node, &lost)
                if (report_guests_behind(list, *node, &ignored) < 0)
                        problem_undecided(list, START_BLOCKED_ALARM, NULL);
}
