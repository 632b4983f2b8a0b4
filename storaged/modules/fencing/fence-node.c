/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences a node from all shared storages, and unfences it. If one storage fails, the others are still fenced, and the
 * node counts as fenced for each storage that has proved the fence. A node is unfenced only after a reboot, or after it
 * has ended the guests that were taken over (return.h): they may hold writes for volumes that have a new owner by now.
 */
#include "modules/fencing/fence-node.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/job/each.h"
#include "core/job/record.h"
#include "core/module.h"
#include "core/record-kinds.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "core/volume/held.h"
#include "modules/fencing/cutoff-parts.h"
#include "modules/fencing/follow-up.h"
#include "modules/fencing/locks.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/step.h"
#include "modules/fencing/upkeep.h"
#include "modules/guest/inventory.h"
#include "modules/ha-state/store.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* --- fencing a node from all shared storages */

static bool has_volume_on(const StrList *volumes, const char *storage)
{
        for (size_t i = 0; i < volumes->n; i++)
                if (str_skip(str_skip(volumes->items[i], storage) ?: "", ":"))
                        return true;
        return false;
}

/* Whether a guest's configuration names the storage. Leases don't suffice, as Proxmox VE takes none on a whole LUN. */
static bool has_guest_on(const Inventory *configs, const char *storage)
{
        INVENTORY_EACH (g, configs)
                GUEST_EACH_DISK_REF (n, g)
                        if (disk_ref_is_current(n) && volid_is_on(n->volid, storage))
                                return true;
        return false;
}

/*
 * Lists the storages to fence. That includes those that are disabled or no longer list the node, which may still have
 * their volumes open.
 */
static void list_storages(Job *j, const char *node, StrList *ret)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        /* If its leases are unknown, the node may hold any volume. */
        bool is_known = job_held_or_damaged(j, node, &held, &why) >= 0;
        bool are_guests_known = job_read_configs(j, node, &guests, &why) >= 0;
        const Config *config = job_get_core(j)->config;

        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];
                bool is_listed = s->nodes.n == 0 || strlist_has(&s->nodes, node);
                bool is_unused =
                        is_known && are_guests_known && !has_volume_on(&held, s->id) && !has_guest_on(&guests, s->id);

                if (!s->is_shared || (s->contents == STORAGED_CONTENT_NONE && is_unused))
                        continue;
                if (is_listed && s->nodes.n == 1)
                        job_log(j, "%s: skipped, because no other node has it", s->id);
                else if (!is_listed && is_known && !has_volume_on(&held, s->id))
                        job_log(j, "%s: skipped, because node %s does not have it", s->id, node);
                else
                        strlist_append(ret, s->id);
        }
        if (ret->n == 0)
                job_log(j, "node %s shares no storage with other nodes", node);
}

int job_fence_node_list_storages(Job *j, json_object *fenced, const char *node, StrList *ret,
                                 struct storaged_error *err)
{
        (void) err;
        list_storages(j, node, ret);
        (void) fenced_limit_storages(fenced, node, ret);
        return 0;
}

typedef struct Sweep {
        FencingState *fencing_state;
        const char *node;
        const StrList *storages;
        void (*visit)(const Cutoff *x, const char *groups);
        const char *groups;
        StrList places; /* for each storage: its volume group, its server, or its id */
} Sweep;

static int sweep_place(Job *j, size_t first, void *data, struct storaged_error *err)
{
        const Sweep *s = data;

        for (size_t i = 0; i < s->places.n; i++) {
                if (!str_eq(s->places.items[i], s->places.items[first]))
                        continue;
                if (i < first)
                        /*
                         * Storages with the same volume group or server are all handled by the job of the first of
                         * them.
                         */
                        return 0;
                s->visit(&(Cutoff) { j, s->fencing_state, s->node, s->storages->items[i], 0 }, s->groups);
                TRY(job_check_stop(j, err));
        }
        return 0;
}

/*
 * Calls s->visit for the storages, in parallel. Storages on the same volume group or server are handled one after the
 * other, because they share the group's reservation, or their export hooks may edit the same file.
 */
static int sweep(Job *j, Sweep *s, struct storaged_error *err)
{
        int r;

        for (size_t i = 0; i < s->storages->n; i++) {
                const char *id = s->storages->items[i];
                const StorageConfig *config = config_find(job_get_core(j)->config, id);
                const char *server = storage_get_traits(config)->cluster_id_length ? NULL : storage_get_server(config);

                const char *place = storage_get_volume_group(config) ?: server;

                strlist_append(&s->places, place ?: id);
        }
        r = job_each(j, s->places.n, FENCING_STEPS_AT_ONCE, sweep_place, s, err);
        strlist_deinit(&s->places);
        return r;
}

static bool is_group_without_locks(const Core *c, const char *storage)
{
        AUTO(vg_record_deinit) VgRecord group = { 0 };
        const StorageConfig *s = config_find(c->config, storage);

        if (storage_get_volume_group(s))
                group_read_record(c, s, &group);
        return vg_record_exists(&group) && !group.has_locks;
}

static void unlock_storage(const Cutoff *x, const char *groups)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (is_group_without_locks(job_get_core(x->job), x->storage))
                return;
        if (json_get(fenced_get_row(x->fencing_state->fenced, x->node, x->storage), "params") &&
            cutoff_unlock(x, groups, &why) < 0)
                job_log(x->job, "%s: a takeover must wait for the node's locks: %s", x->storage, why.text);
}

/*
 * Releases the fenced node's locks on the storages. The fence holds without this, so a failure only delays the
 * takeover.
 */
static void release_locks(Job *j, FencingState *fencing_state, const char *node, const StrList *storages)
{
        AUTO(strlist_deinit) StrList groups = STRLIST_INIT, types = STRLIST_INIT;
        AUTO(freep) char *joined = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;

        for (size_t i = 0; i < storages->n; i++) {
                const StorageConfig *s = config_find(job_get_core(j)->config, storages->items[i]);

                if (storage_has_trait(s, STORAGED_TRAIT_GROUP_LOCKS)) {
                        strlist_append(&types, s->type_name);
                        strlist_append(&groups, storage_get_volume_group(s));
                }
        }
        /* DLM takes no locks away from a member, so an online node has to give them up itself. */
        for (size_t i = 0; i < groups.n && fencing_state_is_online(job_get_core(j), node); i++) {
                JobAction a = { .type = types.items[i],
                                .action = "cut-off",
                                .node = node,
                                .args = { { VOLUME_GROUP_PROPERTY, groups.items[i] } } };
                AUTO(answers_deinit) Answers answers = { 0 };

                if (job_act(j, &a, &answers, &why) < 0)
                        job_log(j, "node %s did not give up its locks of %s: %s", node, groups.items[i], why.text);
        }
        joined = strlist_join(&groups, ",");
        if (joined)
                (void) sweep(j, &(Sweep) { fencing_state, node, storages, unlock_storage, joined }, &why);
}

/*
 * Breaks the fenced node's cluster locks. After an incomplete fence, this applies only to the storages in `proven`, on
 * which the fence was verified, because the node may still be changing the others. If breaking a lock fails, it lasts
 * until it expires.
 */
static void break_locks(Job *j, const char *node, const StrList *proven, bool is_complete)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = is_complete ? job_locks_break(j, node, &why) : 0;

        for (size_t i = 0; !is_complete && r >= 0 && i < proven->n; i++)
                r = job_locks_break_storage(j, node, proven->items[i], &why);
        if (r < 0)
                job_log(j, "the cluster locks of node %s have to expire: %s", node, why.text);
}

static int set_state(Job *j, FencingState *fencing_state, const char *node, const char *state,
                     struct storaged_error *err)
{
        TRY(cutoff_enter(fencing_state, node, state, err));
        TRY(job_fencing_state_save(j, fencing_state, err));
        /* Not every kind of cluster directory reports the change, and the checks of the fence have to begin. */
        background_task_schedule(job_get_core(j), &fencing_background_task, 0);
        background_tasks_notify(job_get_core(j),
                                &(BackgroundEvent) { WAKE_ON_FILE, .path = "priv/storaged/fencing/state.json" });
        return 0;
}

/* Returns whether a storage refuses writes from this partition of the cluster. */
static bool is_shut_out(Job *j, FencingState *fencing_state, const char *node, const StrList *storages,
                        struct storaged_error *ret_why)
{
        int r = 0;

        for (size_t i = 0; r != -ESHUTDOWN && r != -ECANCELED && i < storages->n; i++) {
                *ret_why = (struct storaged_error) STORAGED_ERROR_INIT;
                r = cutoff_check_own_access(&(Cutoff) { j, fencing_state, node, storages->items[i], 0 }, ret_why);
        }
        return r == -ESHUTDOWN;
}

/*
 * If this partition of the cluster has no majority, fails if a storage refuses its writes. The other partition may also
 * have quorum, and its own record of fences, so only the storages can show which partition is fenced.
 */
static int check_not_shut_out(Job *j, FencingState *fencing_state, const char *node, const StrList *storages,
                              struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);

        if (membership_is_majority(c->members) || !is_shut_out(j, fencing_state, node, storages, &why))
                return job_check_stop(j, err);
        return error_quote(
                err, -EBUSY, &why,
                "%.600s: " MSG(SIDE_HAS_NO_MAJORITY_NOTHING,
                               "this side has no majority, so nothing was changed. Repair the cluster's "
                               "network, or the storage if it refuses all nodes. If the other nodes are lost, "
                               "power them off and run `pvesm unfence %s --force`"),
                why.text, c->node);
}

/*
 * Delays fencing if this partition of the cluster has no majority and lacks the node with the lowest id. The other
 * partition then goes first. If both fenced at once, both would lose the storages.
 */
static int break_tie(Job *j, const FencingState *fencing_state, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (membership_is_majority(c->members) || fencing_state_is_online(c, fencing_state->nodes.items[0]))
                return 0;
        job_log(j, "this side has no majority: waiting %u s, in case node %s fences first",
                fencing_state->options.delay_s, fencing_state->nodes.items[0]);
        return job_sleep(j, fencing_state->options.delay_s * USEC_PER_SEC, err);
}

/* Records the node's volumes, so that the node can tell after its return which of them were taken over. */
static void note_held_volumes(Job *j, json_object *entry, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;

        if (json_get(entry, "held") || job_held_volumes(j, node, &held, &ignored) < 0)
                return;
        JSON_SET(entry, J_VALUE("held", json_array()));
        VEC_EACH (volid, &held)
                json_array_append(json_get(entry, "held"), json_string(*volid));
}

static int begin_fence(Job *j, FencingState *fencing_state, const char *node, const StrList *storages,
                       bool is_automatic, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        TRY(break_tie(j, fencing_state, err));
        TRY(check_not_shut_out(j, fencing_state, node, storages, err));
        TRY(cutoff_enter(fencing_state, node, "fencing", err));
        JSON_SET(json_get(fencing_state->fenced, node), J_STRING("by", c->node), J_BOOL01("automatic", is_automatic),
                 J_BOOL01("alone", !membership_is_majority(c->members)));
        if (is_automatic)
                note_held_volumes(j, json_get(fencing_state->fenced, node), node);
        return job_fencing_state_save(j, fencing_state, err);
}

static void cut_off_storage(const Cutoff *x, const char *groups)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        CutoffProof proof;

        (void) groups;
        if (cutoff_run(x, &proof, &why) >= 0) {
                job_log(x->job, "%s: fenced by %s: %s", x->storage, proof.method, proof.text);
                return;
        }
        /*
         * Mark the storage as not fenced. The flag may already be set, if the fence worked and only saving the result
         * failed.
         */
        json_object *row = fenced_get_row(x->fencing_state->fenced, x->node, x->storage);
        if (row)
                JSON_SET(row, J_BOOL01("fenced", false));
        job_log(x->job, "%s: NOT FENCED: %s", x->storage, why.text);
}

static void filter_proven(const FencingState *fencing_state, const char *node, const StrList *storages, bool is_proven,
                          StrList *ret)
{
        for (size_t i = 0; i < storages->n; i++)
                if (fenced_is_proven(fencing_state->fenced, node, storages->items[i]) == is_proven)
                        strlist_append(ret, storages->items[i]);
}

enum fence_kind {
        FENCE_KIND_NEW,
        FENCE_KIND_AUTOMATIC, /* a new fence that storaged makes unasked */
        /*
         * A retry, which keeps the storages that are already verified as fenced, because takeovers of volumes may rely
         * on them.
         */
        FENCE_KIND_RETRY,
        FENCE_KIND_DUE, /* like a retry, but only of the storages that follow_up_list_due() names */
};

/* The administrator's new fence covers all storages, and acknowledges the alarm about an earlier loss of the fence. */
static void forget_history(json_object *entry)
{
        if (!entry)
                return;
        json_object_object_del(entry, "only");
        json_object_object_foreach (json_get(entry, "storages"), id, row)
                if (*id)
                        json_object_object_del(row, "restored");
}

static int fail_incomplete(Job *j, const FencingState *fencing_state, const char *node, const StrList *storages,
                           struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList open = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const bool has_majority = membership_is_majority(c->members) && !membership_get_split_option(c->members);

        filter_proven(fencing_state, node, storages, false, &open);
        AUTO(freep) char *names = strlist_join(&open, ", ");
        alloc_check(names);
        return error_set(err, -EBUSY,
                         MSG(NODE_NOT_FENCED_FROM, "node '%s' is not fenced from %zu of %zu shared storages (%.400s): "
                                                   "power it off%s, or remove the cause and fence it again"),
                         node, open.n, storages->n, names,
                         has_majority || schema_is_beside_pve(c->schema)
                                 ? ""
                                 : MSG(REMOVE_PVECM_DELNODE_FORCE, " and remove it with `pvecm delnode --force`"));
}

static int fence(Job *j, FencingState *fencing_state, const char *node, enum fence_kind kind,
                 struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT, open = STRLIST_INIT, done = STRLIST_INIT;
        bool is_retry = kind == FENCE_KIND_RETRY || kind == FENCE_KIND_DUE, is_limited;

        if (kind == FENCE_KIND_NEW)
                forget_history(json_get(fencing_state->fenced, node));
        list_storages(j, node, &storages);
        is_limited = fenced_limit_storages(fencing_state->fenced, node, &storages);
        if (str_eq(json_get_string(json_get(fencing_state->fenced, node), "state"), "separated"))
                job_log(j, "node %s is being separated; the storages that it has left stay as they are", node);
        if (kind == FENCE_KIND_DUE)
                follow_up_list_due(job_get_core(j), fencing_state, node, &open);
        VEC_EACH (storage, &open)
                if (!strlist_has(&storages, *storage))
                        strlist_append(&storages, *storage);
        if (kind == FENCE_KIND_RETRY)
                filter_proven(fencing_state, node, &storages, false, &open);
        if (!is_retry)
                TRY(begin_fence(j, fencing_state, node, &storages, kind == FENCE_KIND_AUTOMATIC, err));
        TRY(sweep(j, &(Sweep) { fencing_state, node, is_retry ? &open : &storages, cut_off_storage }, err));
        filter_proven(fencing_state, node, &storages, true, &done);
        release_locks(j, fencing_state, node, &done);
        break_locks(j, node, &done, !is_limited && done.n == storages.n);
        log_warning("node '%s' is fenced from %zu of %zu shared storages", node, done.n, storages.n);
        TRY(set_state(j, fencing_state, node, done.n == storages.n ? "fenced" : "incomplete", err));
        return done.n < storages.n ? fail_incomplete(j, fencing_state, node, &storages, err) : 0;
}

/* --- unfencing: giving a node access to the storages again */

/*
 * Checks that a node that was separated from the cluster is a member again. Such a node has released the storages
 * itself, so it needs no reboot.
 */
static int check_rejoined(Job *j, const FencingState *fencing_state, const char *node, struct storaged_error *err)
{
        if (!strlist_has(&fencing_state->nodes, node))
                return error_set(err, -EBUSY,
                                 MSG(NODE_CUT_OFF_SEPARATION, "node '%s' was cut off by a separation: use --force only "
                                                              "if it can no longer reach the storages"),
                                 node);
        if (TRY(MODULE_CALL(is_being_separated, -EOPNOTSUPP, j, node, err)) > 0)
                return error_set(err, -EBUSY,
                                 MSG(NODE_SEPARATED_FINISH_ABORT_FIRST,
                                     "node '%s' is being separated: finish or abort that first"),
                                 node);
        return 0;
}

static int check_rebooted(const FencingState *fencing_state, const char *node, struct storaged_error *err)
{
        if (fenced_has_rebooted(fencing_state->fenced, node, fencing_state_get_text(fencing_state, node, "boot")))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(NOT_REPORTED_REBOOT_SINCE_FENCED,
                             "node '%s' has not reported a reboot since it was fenced, and may still have writes "
                             "pending: reboot it, or use --force if it is powered off"),
                         node);
}

/*
 * Marks the node as "unfencing", so that no other node takes over its volumes any more on the grounds that it is
 * fenced.
 */
static int begin_unfence(Job *j, FencingState *fencing_state, const char *node, StrList *ret,
                         struct storaged_error *err)
{
        json_object *record = json_get(fencing_state->records, node);

        json_object_object_foreach (json_get(json_get(fencing_state->fenced, node), "storages"), id, row) {
                strlist_append(ret, id);
                JSON_SET(row, J_BOOL01("fenced", false), J_STRING("proof", MSG(BEING_UNFENCED, "being unfenced")));
        }
        if (!str_eq(node, job_get_core(j)->node))
                TRY(check_not_shut_out(j, fencing_state, node, ret, err));
        if (fencing_state_has_watchdog(fencing_state, node) && !fencing_state_is_online(job_get_core(j), node)) {
                /* Clear the offline node's "watchdog" flag, or it would count as lost and be fenced again at once. */
                json_object_object_del(record, "watchdog");
                TRY(job_record_write(j, &fence_node_record_kind, node, record, NULL, err));
        }
        return set_state(j, fencing_state, node, "unfencing", err);
}

/* Lists the storages of a fenced node that are missing from the node's entry in the record of fences. */
static int list_unrecorded(Job *j, FencingState *fencing_state, const char *node, StrList *ret,
                           struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;
        TRY(job_fence_node_list_storages(j, fencing_state->fenced, node, &all, err));
        VEC_EACH (storage, &all)
                if (!fenced_get_row(fencing_state->fenced, node, *storage))
                        strlist_append(ret, *storage);
        if (str_eq(node, job_get_core(j)->node))
                return 0;
        return check_not_shut_out(j, fencing_state, node, ret, err);
}

/*
 * Removes a fence that is missing from the record of fences. That happens when a split cluster rejoins: one side's
 * record is dropped, but its fences stay on the storages. Returns false if a fence is left. The removal may fail
 * because there never was a fence, so after a failure a test write by the node decides.
 */
static bool revert_unrecorded(const Cutoff *x, bool is_forced)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const int r = cutoff_revert_unrecorded(x, &why);
        const StorageConfig *s = config_find(job_get_core(x->job)->config, x->storage);
        const bool is_disabled = s && s->is_disabled, is_retired = is_disabled && r == -ENOENT;
        const bool needs_answer = r != -EOPNOTSUPP && !is_forced && !is_disabled;
        const int refused = r < 0 && !is_retired ? cutoff_is_refused(x) : 0;
        const bool is_left = refused > 0 || (refused < 0 && needs_answer);

        if (r >= 0)
                job_log(x->job, "%s: no fence is left", x->storage);
        else if (is_left || r != -EOPNOTSUPP)
                job_log(x->job, "%s: %s: %s", x->storage,
                        is_left ? "NOT UNFENCED" : "can't remove a fence that may be left", why.text);
        return !is_left;
}

static int unfence_unrecorded(Job *j, FencingState *fencing_state, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        struct storaged_error refusal = STORAGED_ERROR_INIT;
        size_t n_left = 0;

        TRY(list_unrecorded(j, fencing_state, node, &storages, err));
        /* This entry only collects the node's addresses, and is not saved. */
        TRY(cutoff_enter(fencing_state, node, "unfencing", err));
        for (size_t i = 0; i < storages.n; i++) {
                n_left += !revert_unrecorded(&(Cutoff) { j, fencing_state, node, storages.items[i], 0 }, true);
                TRY(job_check_stop(j, err));
        }
        if (str_eq(node, job_get_core(j)->node) && is_shut_out(j, fencing_state, node, &storages, &refusal))
                return error_set(err, -EBUSY,
                                 "%.800s: " MSG(CHECK_STORAGE_NODE_HOOK,
                                                "check the storage and this node's hook, and unfence it again"),
                                 refusal.text);
        if (n_left > 0)
                return error_set(
                        err, -EBUSY,
                        MSG(STORAGES_STILL_REFUSE_NODE,
                            "%zu of %zu storages still refuse node '%s': remove the cause and unfence it again"),
                        n_left, storages.n, node);
        return 0;
}

/*
 * Restores the node's access to the storages. Unless `is_forced` is set, the caller must have verified that the node
 * has rebooted.
 */
static int unfence(Job *j, FencingState *fencing_state, const char *node, bool is_forced, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT, others = STRLIST_INIT;
        size_t n_left = 0;

        if (!json_get(fencing_state->fenced, node)) {
                job_log(j, "node %s is not fenced", node);
                return is_forced ? unfence_unrecorded(j, fencing_state, node, err) : 0;
        }
        if (fenced_has(fencing_state->fenced, node))
                TRY(list_unrecorded(j, fencing_state, node, &others, err));
        TRY(begin_unfence(j, fencing_state, node, &storages, err));
        for (size_t i = 0; i < storages.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                bool is_left = cutoff_revert(&(Cutoff) { j, fencing_state, node, storages.items[i], 0 }, &why) < 0;

                job_log(j, "%s: %s%s", storages.items[i], is_left ? "NOT UNFENCED: " : "unfenced",
                        is_left ? why.text : "");
                n_left += is_left;
                TRY(job_check_stop(j, err));
        }
        for (size_t i = 0; i < others.n; i++) {
                n_left += !revert_unrecorded(&(Cutoff) { j, fencing_state, node, others.items[i], 0 }, is_forced);
                TRY(job_check_stop(j, err));
        }
        if (n_left == 0)
                json_object_object_del(fencing_state->fenced, node);
        TRY(job_fencing_state_save(j, fencing_state, err));
        if (n_left > 0)
                return error_set(err, -EBUSY,
                                 MSG(STAYS_FENCED_BECAUSE_STORAGES,
                                     "node '%s' stays fenced, because %zu of %zu storages "
                                     "failed: remove the cause and unfence it again"),
                                 node, n_left, storages.n + others.n);
        return 0;
}

/*
 * Lets this node unfence itself. It must have rebooted first, so that its guests are gone. That is checked against the
 * boot id in the record of fences.
 */
static int rescue(Job *j, FencingState *fencing_state, struct storaged_error *err)
{
        const char *self = job_get_core(j)->node;
        if (!fenced_has(fencing_state->fenced, self))
                TRY(set_state(j, fencing_state, self, "unfencing", err));
        if (check_rebooted(fencing_state, self, NULL) < 0)
                return error_set(
                        err, -EBUSY,
                        MSG(NODE_MAY_STILL_WRITES_PENDING,
                            "node '%s' may still have writes pending: reboot it first, and repeat this command"),
                        self);
        if (json_object_object_length(json_get(json_get(fencing_state->fenced, self), "storages")) == 0)
                TRY(unfence_unrecorded(j, fencing_state, self, err));
        return unfence(j, fencing_state, self, true, err);
}

static int advise_rescue(const Core *c, const FencingState *fencing_state, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf dead = STRBUF_INIT;

        for (size_t i = 0; i < fencing_state->nodes.n; i++)
                if (!str_eq(fencing_state->nodes.items[i], c->node) &&
                    !fenced_has(fencing_state->fenced, fencing_state->nodes.items[i]))
                        strbuf_addf(&dead, "%s%s", dead.len > 0 ? "," : " --dead-node ", fencing_state->nodes.items[i]);
        if (strbuf_error(&dead) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return error_set(err, -EBUSY,
                         MSG(NODE_FENCED_ITSELF_UNFENCED,
                             "node '%s' is fenced itself, and no unfenced node is online: start one. If they are lost, "
                             "power them all off, and run `pvesm unfence %s --force%s`"),
                         c->node, c->node, dead.data ?: "");
}

/*
 * Handles a request on a node that is itself fenced. Such a node may only unfence itself, and only if no unfenced node
 * is left.
 */
static int run_while_fenced(Job *j, FencingState *fencing_state, const FenceRequest *f, struct storaged_error *err)
{
        AUTO(freep) RescueFacts *members = calloc(fencing_state->nodes.n + 1, sizeof(*members));
        AUTO(strlist_deinit) StrList dead = STRLIST_INIT;
        const Core *c = job_get_core(j);
        bool is_own = f->work == FENCE_NODE_UNDO_FORCED && str_eq(f->node, c->node);
        size_t n = fencing_state->nodes.n, obstacle;

        if (!members || strlist_split(&dead, f->dead_nodes ?: "", ",; ") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < n; i++)
                members[i] =
                        (RescueFacts) { .is_fenced = str_eq(fencing_state->nodes.items[i], c->node) ||
                                                     fenced_has(fencing_state->fenced, fencing_state->nodes.items[i]),
                                        .is_online = fencing_state_is_online(c, fencing_state->nodes.items[i]),
                                        .is_named = strlist_has(&dead, fencing_state->nodes.items[i]) };
        obstacle = fencing_find_rescue_obstacle(members, n);
        if (!fencing_state->is_cluster || (obstacle < n && members[obstacle].is_online))
                return error_set(err, -EBUSY,
                                 MSG(NODE_FENCED_ITSELF, "node '%s' is fenced itself: run this on another node"),
                                 c->node);
        if (obstacle < n || !is_own)
                return advise_rescue(c, fencing_state, err);
        return rescue(j, fencing_state, err);
}

/*
 * Handles a request to unfence this node although it has no record of a fence. A node that was offline when it was
 * fenced has no such record, so the storages are tested to find out.
 */
static int run_while_alone(Job *j, FencingState *fencing_state, const FenceRequest *f, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;

        list_storages(j, f->node, &storages);
        if (is_shut_out(j, fencing_state, f->node, &storages, &why))
                return run_while_fenced(j, fencing_state, f, err);
        job_log(j, "no storage is known to refuse node %s; nothing was changed", f->node);
        return job_check_stop(j, err);
}

static bool is_alone(const Core *c, const FencingState *fencing_state)
{
        for (size_t i = 0; i < fencing_state->nodes.n; i++)
                if (!str_eq(fencing_state->nodes.items[i], c->node) &&
                    fencing_state_is_online(c, fencing_state->nodes.items[i]))
                        return false;
        return fencing_state->is_cluster;
}

/* --- running a fence or unfence request as a task */

/* Whether an automatic fence is still needed, after the task has waited for the lock. */
static bool is_needed(const Core *c, const FencingState *fencing_state, const FenceRequest *f)
{
        if (f->work == FENCE_NODE_DUE)
                return follow_up_has_due(c, fencing_state, f->node);
        if (f->work == FENCE_NODE_AGAIN)
                return follow_up_is_retry_due(c, fencing_state, f->node);
        return f->work != FENCE_NODE_LOST ||
               (!ha_is_used(c) && membership_is_majority(c->members) && !fencing_state_is_online(c, f->node) &&
                fencing_state_has_watchdog(fencing_state, f->node));
}

static int run(Job *j, const FenceRequest *f, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        const Core *c = job_get_core(j);

        TRY(job_fencing_state_lock(j, &fencing_state, err));
        TRY(job_read_config(j, err));
        if (fenced_has(fencing_state.fenced, c->node))
                return run_while_fenced(j, &fencing_state, f, err);
        if (str_eq(f->node, c->node) && f->work == FENCE_NODE_UNDO_FORCED && is_alone(c, &fencing_state))
                return run_while_alone(j, &fencing_state, f, err);
        if (str_eq(f->node, c->node))
                return error_set(err, -EINVAL,
                                 MSG(NODE_RUN_ANOTHER_ONE, "node '%s' is this node: run this on another one"), c->node);
        if (!strlist_has(&fencing_state.nodes, f->node) && !removed_find(&fencing_state.removed, f->node) &&
            !json_get(fencing_state.fenced, f->node))
                return error_set(err, -ENOENT,
                                 MSG(NO_SUCH_NODE_FENCING, "no such node '%s': `pvesm fencing list` lists the nodes"),
                                 f->node);
        if (!is_needed(c, &fencing_state, f)) {
                job_log(j, "node %s no longer needs to be fenced", f->node);
                return 0;
        }
        if (f->work == FENCE_NODE_DUE)
                return fence(j, &fencing_state, f->node, FENCE_KIND_DUE, err);
        if (f->work == FENCE_NODE_LOST && !fenced_has(fencing_state.fenced, f->node))
                return fence(j, &fencing_state, f->node, FENCE_KIND_AUTOMATIC, err);
        if (f->work < FENCE_NODE_UNDO)
                return fence(j, &fencing_state, f->node,
                             f->work == FENCE_NODE_AGAIN ? FENCE_KIND_RETRY : FENCE_KIND_NEW, err);
        if (f->work == FENCE_NODE_UNDO && json_get(fencing_state.fenced, f->node)) {
                if (fenced_has(fencing_state.fenced, f->node))
                        TRY(check_rebooted(&fencing_state, f->node, err));
                else
                        TRY(check_rejoined(j, &fencing_state, f->node, err));
        }
        return unfence(j, &fencing_state, f->node, f->work == FENCE_NODE_UNDO_FORCED, err);
}

int job_fence_node_request(Job *j, const FenceRequest *request, struct storaged_error *err)
{
        job_rename(j, NULL, request->node);
        TRY(job_become_task(j, &(TaskSpec) { request->user }, err));
        return run(j, request, err);
}

/* The data of an automatic fence's task, which may outlive the job that has started it. */
typedef struct AutomaticFence {
        enum fence_node_work work;
        char *node;
} AutomaticFence;

static void automatic_fence_free(void *data)
{
        AutomaticFence *f = data;

        free(f->node);
        free(f);
}

static int run_automatic(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const AutomaticFence *f = data;

        (void) ret;
        return run(j, &(FenceRequest) { .work = f->work, .node = f->node }, err);
}

int job_fence_node_task(Job *j, enum fence_node_work work, const char *node, struct storaged_error *err)
{
        /* A retry has no task of its own: the first task has told the cause, and the record has the latest one. */
        JobSpec spec = { .name = "fence",
                         .id = node,
                         .has_task = work != FENCE_NODE_AGAIN,
                         .is_sync = true,
                         .run = run_automatic,
                         .free_data = automatic_fence_free };
        JobCall *call = job_call_new(j, err, "fencing node %s", node);
        AutomaticFence *f;

        if (!call)
                return err->code;
        spec.data = f = xcalloc(1, sizeof(*f));
        *f = (AutomaticFence) { work, xstrdup(node) };
        job_begin(job_get_core(j), &spec, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

/* --- fencing and unfencing on behalf of the HA manager */

/*
 * Takes the fencing lock, loads the state, and checks that the HA manager's request is still wanted. Returns 0,
 * FENCE_E_UNWANTED or a negative errno.
 */
static int begin_order(Job *j, const FenceOrder *order, FencingState *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        int r;

        TRY(job_fencing_state_lock(j, ret, err));
        TRY(job_read_config(j, err));
        if (fenced_has(ret->fenced, c->node) || str_eq(order->node, c->node))
                return error_set(err, -EBUSY,
                                 MSG(NODE_CANNOT_FENCE_UNFENCE,
                                     "node '%s' can't fence or unfence node '%s': another one has to"),
                                 c->node, order->node);
        r = order->is_wanted(j, order->node, order->data, err);
        if (r > 0 && !order->needs_no_majority && !membership_is_majority(c->members))
                return error_set(err, -EROFS, MSG(NODE_NOT_PART_MAJORITY, "node '%s' is not part of a majority"),
                                 c->node);
        if (r < 0)
                return r;
        return r == 0 ? FENCE_E_UNWANTED : 0;
}

/* Records to which storages the node's automatic fence is limited, if it is. */
static void record_limit(FencingState *fencing_state, const FenceOrder *order)
{
        json_object *entry = json_get(fencing_state->fenced, order->node);
        const bool is_unlimited = fenced_has(fencing_state->fenced, order->node) && !json_get(entry, "only");

        if (!order->only && entry)
                json_object_object_del(entry, "only");
        if (!order->only || is_unlimited)
                return;
        if (!entry) {
                entry = JSON_OBJECT(J_VALUE("storages", json_empty_object()));
                JSON_SET(fencing_state->fenced, J_VALUE(order->node, entry));
        }
        JSON_SET(entry, J_UINT("time", clock_usec(CLOCK_REALTIME) / USEC_PER_SEC));
        VEC_EACH (storage, order->only)
                alloc_check(json_push_unique(json_ensure(entry, "only", json_array), *storage) >= 0);
}

int job_fence_node(Job *j, const FenceOrder *order, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        const char *node = order->node;
        bool is_fenced;
        int r = begin_order(j, order, &fencing_state, err);

        if (r != 0)
                return r;
        is_fenced = fenced_has(fencing_state.fenced, node);
        record_limit(&fencing_state, order);
        if (!is_fenced)
                return fence(j, &fencing_state, node, FENCE_KIND_AUTOMATIC, err);
        if (!str_eq(json_get_string(json_get(fencing_state.fenced, node), "state"), "unfencing"))
                return fence(j, &fencing_state, node, FENCE_KIND_RETRY, err);
        return fence(j, &fencing_state, node,
                     fenced_is_automatic(fencing_state.fenced, node) ? FENCE_KIND_AUTOMATIC : FENCE_KIND_NEW, err);
}

/* Withdraws the fence as a proof, lets the node end what was taken over until then, and else restores the proof. */
static int confirm_return(Job *j, FencingState *fencing_state, const FenceOrder *order, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r;

        TRY(begin_unfence(j, fencing_state, order->node, &storages, err));
        r = order->confirm_return(j, order->node, err);
        if (r < 0)
                (void) fence(j, fencing_state, order->node, FENCE_KIND_AUTOMATIC, &ignored);
        return r;
}

int job_unfence_node(Job *j, const FenceOrder *order, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        int r = begin_order(j, order, &fencing_state, err);

        if (r != 0)
                return r;
        if (!fenced_is_automatic(fencing_state.fenced, order->node))
                return FENCE_E_UNWANTED;
        if (order->confirm_return)
                TRY(confirm_return(j, &fencing_state, order, err));
        return unfence(j, &fencing_state, order->node, false, err);
}
