/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reconciles the record of fences with what the storages enforce. Where the two differ, the storages are authoritative.
 */
#include "modules/fencing/follow-up.h"

#include <errno.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "modules/fencing/cutoff-parts.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/silent-nodes.h"
#include "modules/fencing/step.h"
#include "modules/ha-state/store.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define DIR_CLUSTER "/sys/kernel/config/dlm/cluster"

/* --- restoring records of fences that were lost when a split cluster rejoined and kept the other side's files */

void follow_up_find_dropped(const char *self, json_object *before, json_object *after, json_object **dropped)
{
        if (!before)
                return;
        json_object_object_foreach (before, node, entry) {
                bool was_made_alone =
                        json_get_int(entry, "alone", 0) == 1 && str_eq(json_get_string(entry, "by"), self);

                if (json_get(after, node) || !was_made_alone || str_eq(json_get_string(entry, "state"), "unfencing"))
                        continue;
                if (!*dropped)
                        *dropped = json_array();
                JSON_SET(entry, J_STRING("node", node));
                json_array_append(*dropped, json_object_get(entry));
        }
}

static bool is_confirmed(Job *j, json_object *entry)
{
        json_object_object_foreach (json_get(entry, "storages"), id, row) {
                const FencingStep step = { job_get_core(j)->node, id, "fence-check", json_get(row, "params") };
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (step.params && job_fencing_step(j, &step, NULL, &why) >= 0)
                        return true;
        }
        return false;
}

int job_follow_up_restore(Job *j, json_object *entry, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        const char *node = json_get_string(entry, "node");
        int r = TRY(job_fencing_state_lock(j, &fencing_state, err));

        if (json_get(fencing_state.fenced, node))
                return r;
        if (!is_confirmed(j, entry)) /* the node was unfenced meanwhile */
                return job_check_stop(j, err);
        log_warning("the cluster had lost the record that node '%s' is fenced; it is being restored", node);
        json_set_or_null(fencing_state.fenced, node, json_object_get(entry));
        return job_fencing_state_save(j, &fencing_state, err);
}

/* --- deciding whether this node retries a failed or interrupted fence */

bool follow_up_is_keeper(const Core *c, const FencingState *fencing_state, const char *fenced_node)
{
        json_object *entry = json_get(fencing_state->fenced, fenced_node);
        AUTO(freep) KeeperFacts *members = calloc(fencing_state->nodes.n, sizeof(*members));
        size_t n = members ? fencing_state->nodes.n : 0, keeper;

        for (size_t i = 0; i < n; i++) {
                const char *node = fencing_state->nodes.items[i];

                members[i] = (KeeperFacts) { .is_online = fencing_state_is_online(c, node),
                                             .is_fenced = fenced_has(fencing_state->fenced, node),
                                             .is_silent = silent_nodes_has(c, node),
                                             .has_watchdog = fencing_state_has_watchdog(fencing_state, node),
                                             .is_author = str_eq(json_get_string(entry, "by"), node) };
        }
        keeper = fencing_pick_keeper(members, n);
        return keeper < n && str_eq(fencing_state->nodes.items[keeper], c->node);
}

void follow_up_list_due(const Core *c, const FencingState *fencing_state, const char *node, StrList *ret)
{
        json_object *entry = json_get(fencing_state->fenced, node);

        if (!fencing_is_in_force(json_get_string(entry, "state")))
                return;
        json_object_object_foreach (json_get(entry, "storages"), id, row)
                if (config_find(c->config, id) && (json_get(row, "lapsed") || json_get(row, "added")))
                        strlist_append(ret, id);
}

bool follow_up_has_due(const Core *c, const FencingState *fencing_state, const char *node)
{
        AUTO(strlist_deinit) StrList due = STRLIST_INIT;

        follow_up_list_due(c, fencing_state, node, &due);
        return due.n > 0;
}

bool follow_up_is_retry_due(const Core *c, const FencingState *fencing_state, const char *node)
{
        json_object *entry = json_get(fencing_state->fenced, node);
        RetryFacts facts = { .state = json_get_string(entry, "state"),
                             .is_automatic = fencing_state->options.is_automatic,
                             .is_online = fencing_state_is_online(c, node) };

        if (!entry || !fencing_state->is_cluster || !membership_is_majority(c->members))
                return false;
        if (ha_is_used(c) && fenced_is_automatic(fencing_state->fenced, node))
                return false; /* the HA manager repeats its own fences */
        json_object_object_foreach (json_get(entry, "storages"), id, row)
                facts.has_failed_storage |= json_get_int(row, "fenced", 0) != 1 &&
                                            fencing_step_may_be_offered(c, config_find(c->config, id), "fence");
        return fencing_wants_retry(&facts) && follow_up_is_keeper(c, fencing_state, node);
}

/* --- telling the lock manager DLM that a node it waits for is fenced */

/*
 * Returns whether dlm_controld runs on this node, and so may be waiting for a fence. It waits for the fencing of every
 * node that leaves Corosync with its own dlm_controld running, and blocks all lockspace changes until then. A
 * confirmation from one node reaches all nodes, and is ignored if none is waiting.
 */
bool dlm_wait_is_possible(const Core *c)
{
        AUTO(freep) char *path = xasprintf("%s" DIR_CLUSTER, c->paths.root);

        return access(path, F_OK) == 0;
}

/* Collects the facts about the node with this id. Returns the node's name, which the fencing state owns, or NULL. */
static const char *find_node(const Core *c, const FencingState *fencing_state, uint32_t id, AwaitedFacts *ret)
{
        const char *name = NULL;

        *ret = (AwaitedFacts) { 0 };
        for (size_t i = 0; i < fencing_state->removed.n; i++)
                if (fencing_state->removed.items[i].id == id) {
                        name = fencing_state->removed.items[i].name;
                        ret->has_left_cleanly = fencing_state->removed.items[i].is_clean;
                }
        for (size_t i = 0; i < fencing_state->nodes.n; i++)
                if (fencing_state_get_id(fencing_state, c, fencing_state->nodes.items[i]) == id) {
                        name = fencing_state->nodes.items[i];
                        ret->is_member = true;
                        ret->is_online = fencing_state_is_online(c, name);
                }
        /* if the ids differ, a newer node has reused the name */
        if (name && fencing_state_get_id(fencing_state, c, name) == id)
                ret->state = json_get_string(json_get(fencing_state->fenced, name), "state");
        return name;
}

static void list_groups(const Core *c, json_object *entry, StrList *ret_storages, StrList *ret_groups)
{
        json_object_object_foreach (json_get(entry, "storages"), id, row) {
                const StorageConfig *s = config_find(c->config, id);

                if (storage_has_trait(s, STORAGED_TRAIT_GROUP_LOCKS) && json_get_int(row, "fenced", 0) == 1) {
                        strlist_append(ret_storages, id);
                        strlist_append(ret_groups, storage_get_volume_group(s));
                }
        }
}

static int report_to_dlm_by_groups(Job *j, FencingState *fencing_state, const char *node, const StrList *storages,
                                   const StrList *groups, struct storaged_error *err)
{
        AUTO(freep) char *joined = strlist_join(groups, ",");

        if (!joined)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < storages->n; i++)
                TRY(cutoff_unlock(&(Cutoff) { j, fencing_state, node, storages->items[i], 0 }, joined, err));
        return 0;
}

/*
 * Returns whether the node lacks the LVM plugin and has no DLM lockspace. Only on such a node does the action
 * "fence-lockspaces" succeed without a valid storage.
 */
static bool is_voter_without_lockspaces(Job *j, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        return job_fencing_step(j, &(FencingStep) { node, "-", "fence-lockspaces", NULL }, NULL, &ignored) >= 0;
}

static int check_unused(Job *j, const FencingState *fencing_state, struct storaged_error *err)
{
        for (size_t i = 0; i < fencing_state->nodes.n; i++) {
                const JobAction a = { .type = VOLUME_GROUP_PLUGIN,
                                      .action = "dlm-unused",
                                      .node = fencing_state->nodes.items[i] };
                AUTO(answers_deinit) Answers answers = { 0 };

                if (fencing_state_is_online(job_get_core(j), a.node) && !is_voter_without_lockspaces(j, a.node))
                        TRY(job_act(j, &a, &answers, err));
        }
        return 0;
}

static int report_to_dlm(Job *j, const char *node, uint32_t id, struct storaged_error *err)
{
        char text[16];
        const struct storaged_pair arg = { "node-id", text };

        (void) snprintf(text, sizeof(text), "%u", id);
        log_info("DLM no longer has to wait for node '%s'", node);
        return job_act_here(
                j, &(ActionCall) { .type = VOLUME_GROUP_PLUGIN, .action = "dlm-fenced", .args = &arg, .n_args = 1 },
                NULL, err);
}

/*
 * Ends DLM's wait for one node, if that is safe. Takes no lock, since the node may have died holding it. A concurrent
 * unfence does no harm, as it needs a node that has rebooted or is off.
 */
static int end_wait(Job *j, FencingState *fencing_state, uint32_t id, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT, groups = STRLIST_INIT;
        const Core *c = job_get_core(j);
        AwaitedFacts facts;
        const char *node = find_node(c, fencing_state, id, &facts);
        enum awaited_verdict verdict;

        if (facts.state)
                list_groups(c, json_get(fencing_state->fenced, node), &storages, &groups);
        facts.n_groups = groups.n;
        verdict = fencing_judge_awaited(&facts);
        if (verdict == AWAITED_WAIT)
                return 0;
        if (verdict == AWAITED_BY_GROUPS)
                return report_to_dlm_by_groups(j, fencing_state, node, &storages, &groups, err);
        if (verdict == AWAITED_IF_UNUSED)
                TRY(check_unused(j, fencing_state, err));
        return report_to_dlm(j, node, id, err);
}

int job_dlm_wait_end(Job *j, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO_JSON *ids = NULL;
        const Core *c = job_get_core(j);
        int r = TRY(job_act_here(j, &(ActionCall) { .type = VOLUME_GROUP_PLUGIN, .action = "dlm-awaited" }, &ids, err));
        size_t n = json_count_rows(ids);

        if (n > 0)
                r = TRY(job_fencing_state_load(j, &fencing_state, err));
        for (size_t i = 0; r != -ECANCELED && i < n && membership_is_quorate(c->members); i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                uint32_t id = (uint32_t) json_object_get_int64(json_get_row(ids, i));

                if (!fenced_has(fencing_state.fenced, c->node) && end_wait(j, &fencing_state, id, &why) < 0)
                        r = error_quote(
                                err, why.code, &why,
                                MSG(DLM_KEEPS_WAITING_NODE_ID, "DLM keeps waiting for the node with id %u: %.900s"), id,
                                why.text);
        }
        if (r < 0)
                return r;
        return (int) n;
}
