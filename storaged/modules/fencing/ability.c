/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Probes which storages can fence. A wrong "yes" leaves a failover without proof, because the lost node has not reset
 * itself. A wrong "no" only makes a lost node reset itself.
 *
 * A fence needs all nodes that stay, and each node sees only its own paths and hooks. So each node publishes the
 * obstacles that it finds in its record, and one node's "no" decides for all. A dry run without a clear
 * result counts as "no".
 */
#include "modules/fencing/ability.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/each.h"
#include "core/nodes/releases.h"
#include "core/storage/storage.h"
#include "modules/fencing/cutoff-parts.h"
#include "modules/fencing/module-state.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/step.h"
#include "modules/fencing/upkeep.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

/* --- the obstacles that the nodes have found */

/* Notes why the storage can't fence, or "" if it can, and has a change published. */
static void note_obstacle(Core *c, const char *storage, const char *reason)
{
        FencingModuleState *state = fencing_module_state(c);

        if (!state->upkeep || str_eq(json_get_string(state->obstacles, storage), reason))
                return;
        if (*reason)
                log_info("storage '%s' can't fence: %s", storage, reason);
        if (!state->obstacles)
                state->obstacles = json_empty_object();
        JSON_SET(state->obstacles, J_STRING(storage, reason));
        background_task_schedule(c, &fencing_background_task, 0);
}

json_object *ability_describe_obstacles(const Core *c, json_object *record)
{
        AUTO_JSON *all = json_empty_object();

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const char *id = c->config->storages[i]->id;
                const char *reason = json_get_string(fencing_module_state(c)->obstacles, id);

                JSON_SET(all, J_TEXT(id, reason ?: json_get_string(json_get(record, "cannot-fence"), id)));
        }
        return json_object_object_length(all) > 0 ? TAKE(all) : NULL;
}

/* A node that is offline or fenced takes no part in a fence, so what it has found does not count. */
const char *ability_find_obstacle(const Core *c, const FencingState *fencing_state, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);

        VEC_EACH (node, &fencing_state->nodes) {
                const char *reason =
                        json_get_string(json_get(json_get(fencing_state->records, *node), "cannot-fence"), storage);
                const bool is_other_user = s && !str_eq(*node, c->node) && storage_config_is_enabled_on(s, *node);

                if (!reason || !is_other_user)
                        continue;
                if (fencing_state_is_online(c, *node) && !fencing_state_is_out(fencing_state, *node, storage))
                        return reason;
        }
        return NULL;
}

int job_fencing_list_blocked(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        const Core *c = job_get_core(j);

        TRY(job_fencing_state_load(j, &fencing_state, err));
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const char *id = c->config->storages[i]->id;
                const char *own = json_get_string(fencing_module_state(c)->obstacles, id);

                if ((own && *own) || ability_find_obstacle(c, &fencing_state, id))
                        strlist_append(ret, id);
        }
        return 0;
}

/* --- the dry run of a fence */

/* Notes the result of the dry run for any node. */
static void note_result(Core *c, const char *storage, int result, const char *reason)
{
        AUTO(freep) char *unclear = NULL;

        if (result >= 0 || fencing_is_refusal(result)) {
                note_obstacle(c, storage, result >= 0 ? "" : reason);
                return;
        }
        /* A node without a majority fences nobody, and its result would be outdated by the time it has rejoined. */
        if (result == -ECANCELED || !membership_is_majority(c->members))
                return;
        /* The text is always the same, because each change of the record wakes all nodes. */
        unclear = xasprintf(MSG(DRY_RUN_NODE_NO_CLEAR_RESULT,
                                "the dry run on node '%s' had no clear result: run `pvesm doctor` there"),
                            c->node);
        note_obstacle(c, storage, unclear);
}

static int run_dry(const Cutoff *x, struct storaged_error *err)
{
        Core *c = job_get_core(x->job);
        const StorageConfig *s = config_find(c->config, x->storage);
        const int fault = fault_point("fencing.probe");

        if (fault < 0)
                return error_set(err, fault, "%s: %s", "fencing.probe", strerror(-fault));
        /* Another worker would only hang as well, and delay the results of the other storages. */
        if (!*x->node && s && storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE)
                return error_set(err, -ETIMEDOUT, "%s", storage_get_status(c, s)->reason);
        return cutoff_dry_run(x, err);
}

int job_fencing_probe(Job *j, FencingState *fencing_state, const char *node, const char *storage,
                      struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        int r;

        if (fencing_state_is_out(fencing_state, c->node, storage))
                return 0;
        r = run_dry(&(Cutoff) { j, fencing_state, node ?: "", storage, 0 }, &why);
        if (!node)
                note_result(c, storage, r, why.text);
        return r < 0 ? error_quote(err, r, &why, "%s", why.text) : 0;
}

typedef struct Scan {
        const char *node;
        const StrList *storages;
        FencingState fencing_state;
        int *results;
} Scan;

static void scan_deinit(Scan *s)
{
        fencing_state_deinit(&s->fencing_state);
        free(s->results);
}

static int probe(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Scan *scan = data;
        const char *id = scan->storages->items[i];
        const StorageConfig *s = config_find(job_get_core(j)->config, id);

        if (!fencing_step_is_offered(s, "fence") || !s->is_shared || s->nodes.n == 1)
                scan->results[i] = -EOPNOTSUPP;
        else
                scan->results[i] = job_fencing_probe(j, &scan->fencing_state, scan->node, id, &why);
        if (why.code < 0)
                log_debug("storage '%s' can't fence: %s", id, why.text);
        return job_check_stop(j, err);
}

int job_fencing_list_able(Job *j, const char *node, const StrList *storages, StrList *ret, StrList *ret_silent,
                          struct storaged_error *err)
{
        AUTO(scan_deinit) Scan s = { node, storages, .results = xcalloc(storages->n + 1, sizeof(*s.results)) };
        int result = 0;

        TRY(job_fencing_state_load(j, &s.fencing_state, err));
        TRY(job_each(j, storages->n, FENCING_STEPS_AT_ONCE, probe, &s, err));
        for (size_t i = 0; i < storages->n; i++) {
                if (s.results[i] >= 0)
                        strlist_append(ret, storages->items[i]);
                else if (ret_silent && !fencing_is_refusal(s.results[i]))
                        strlist_append(ret_silent, storages->items[i]);
                if (s.results[i] == -ENOKEY)
                        result = ABILITY_E_KEY_MISSING;
        }
        return result;
}

/* --- the dry run of an unfence */

bool ability_can_probe_undo(const StorageConfig *s)
{
        return fencing_step_is_offered(s, "fence-probe-undo") && s->is_shared && s->nodes.n != 1;
}

int job_fencing_probe_undo(Job *j, const char *node, const char *storage, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        int r = job_fencing_step(j, &(FencingStep) { node, storage, "fence-probe-undo", NULL }, &answer, &why);

        if (r < 0)
                return error_quote(err, r == -EPERM ? -EACCES : r, &why, "%s", why.text);
        if (json_get_int(answer, "refused", 0) != 1)
                return 0;
        return error_set(
                err, -EPERM,
                MSG(AFTER_FAILOVER_STORAGE, "after a failover, storage '%s' could not admit the lost node again: %s"),
                storage, json_get_string(answer, "proof") ?: "");
}

typedef struct UndoCheck {
        const char *what;
        StrList nodes, storages; /* the pairs to ask */
} UndoCheck;

static void undo_check_deinit(UndoCheck *u)
{
        strlist_deinit(&u->nodes);
        strlist_deinit(&u->storages);
}

static int check_undo(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const UndoCheck *u = data;

        if (job_fencing_probe_undo(j, u->nodes.items[i], u->storages.items[i], &why) == -EPERM)
                return error_quote(err, -EBUSY, &why, "can't %s: %.900s", u->what, why.text);
        return job_check_stop(j, err);
}

/* This covers all storages and not only those of one guest, because HA fences a lost node on all of them. */
int job_fencing_check_undo(Job *j, const char *what, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO(undo_check_deinit) UndoCheck u = { what };
        const Core *c = job_get_core(j);

        TRY(job_fencing_state_load(j, &fencing_state, err));
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                VEC_EACH (node, &fencing_state.nodes) {
                        const bool can_answer = fencing_state_is_online(c, *node) && release_is_announced(c, *node);

                        if (!can_answer || !ability_can_probe_undo(s) || !storage_config_is_enabled_on(s, *node))
                                continue;
                        strlist_append(&u.nodes, *node);
                        strlist_append(&u.storages, s->id);
                }
        }
        return job_each(j, u.nodes.n, FENCING_STEPS_AT_ONCE, check_undo, &u, err);
}
