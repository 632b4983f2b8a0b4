/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports the status of fences. A fence is listed as a problem for as long as it lasts, because the node runs no guests
 * and the LUNs stay reserved.
 */
#include "modules/fencing/fence-status.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/nodes/running.h"
#include "core/record-kinds.h"
#include "core/volume/held.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/return.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/upkeep.h"
#include "modules/guest/inventory.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

/* --- building the reply of GET /cluster/fence */

static void add_rows(json_object *rows, json_object *to)
{
        json_object_object_foreach (rows, id, row) {
                json_object_object_del(row, "params");
                json_object_object_del(row, "place");
                json_object_object_del(row, "lapsed");
                json_object_object_del(row, "added");
                JSON_SET(row, J_STRING("storage", id));
                json_array_append(to, json_object_get(row));
        }
}

static void add_node(const FencingState *fencing_state, const char *node, json_object *to)
{
        AUTO_JSON *rows = json_array();
        json_object *entry = json_get(fencing_state->fenced, node);

        if (entry)
                add_rows(json_get(entry, "storages"), rows);
        json_array_append(to,
                          JSON_OBJECT(J_STRING("node", node),
                                      J_STRING("state", entry ? json_get_string(entry, "state") : "unfenced"),
                                      J_STRING("addresses", fencing_state_get_text(fencing_state, node, "addresses")),
                                      J_BOOL01("watchdog", fencing_state_has_watchdog(fencing_state, node)),
                                      J_VALUE("storages", TAKE(rows))));
}

static json_object *describe_options(const FencingOptions *o)
{
        return JSON_OBJECT(
                J_UINT("fence-delay", o->delay_s), J_STRING("watchdog", o->watchdog),
                J_UINT("watchdog-timeout", o->watchdog_s),
                J_IF(o->follows_pve_ha || o->ignores_pve_ha, J_BOOL01("fence-with-pve-ha", o->follows_pve_ha)));
}

int job_fence_status(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO_JSON *nodes = json_array();

        TRY(job_fencing_state_load(j, &fencing_state, err));
        VEC_EACH (member, &fencing_state.nodes)
                add_node(&fencing_state, *member, nodes);
        json_object_object_foreach (fencing_state.fenced, node, entry)
                if (entry && !strlist_has(&fencing_state.nodes, node))
                        add_node(&fencing_state, node, nodes);
        *ret = JSON_OBJECT(J_STRING("mode", fencing_mode_names[fencing_state.options.mode]),
                           J_TEXT("error", fencing_state.options.error), J_VALUE("nodes", TAKE(nodes)),
                           J_VALUE("options", describe_options(&fencing_state.options)));
        return 0;
}

/* --- reporting fenced nodes in the list of problems */

static const char *find_failure(Problems *list, json_object *entry)
{
        json_object_object_foreach (json_get(entry, "storages"), id, row)
                if (json_get_int(row, "fenced", 0) != 1)
                        return problem_text(list, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), id,
                                            json_get_string(row, "proof"));
        return PUBLIC_MSG(TASK_UNFINISHED, "the task has not finished");
}

static bool has_returned(const Core *c, const FencingState *fencing_state, const char *node, json_object *entry)
{
        const char *boot = fencing_state_get_text(fencing_state, node, "boot");

        return fencing_state_is_online(c, node) && *boot && !str_eq(boot, json_get_string(entry, "boot"));
}

static void add_incomplete(Problems *list, const FencingState *fencing_state, const char *node, json_object *entry)
{
        Problem p = { "FENCE_INCOMPLETE", SEVERITY_ERROR, .member = node,
                      .remedy = problem_text(list,
                                             PUBLIC_MSG(DO_FENCE_AGAIN,
                                                        "power it off, or remove the cause and run `pvesm fence %s`",
                                                        node),
                                             node),
                      .alarm = { "fence-incomplete", .is_shared = true,
                                 .is_immediate = str_eq(json_get_string(entry, "state"), "incomplete") } };

        if (has_returned(list->core, fencing_state, node, entry))
                p.remedy = problem_text(list, "if it is repaired, run `pvesm unfence %s` on another node", node);
        problem_add(list, &p,
                    PUBLIC_MSG(FENCE_INCOMPLETE, "node '%s' is not fenced from all storages, and may still write: %s",
                               node, reason),
                    node, find_failure(list, entry));
}

/* Returns the node's guests that hold a disk on a storage that refuses the node, as a text. A stopped guest holds none.
 */
static const char *list_cut_off_guests(Problems *list, const FencingState *fencing_state, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT, held = STRLIST_INIT;
        AUTO_JSON *running = NULL;
        AUTO(freep) char *text = NULL;

        (void) job_read_configs(list->job, node, &guests, &ignored);
        (void) job_held_volumes(list->job, node, &held, &ignored);
        (void) job_record_read(list->job, &running_record_kind, node, &running, &ignored);
        INVENTORY_EACH (g, &guests) {
                bool is_cut_off = false;

                GUEST_EACH_DISK_REF (n, g) {
                        char storage[STORAGE_ID_MAX];
                        const char *volname;

                        if (!n->volid || !disk_ref_is_current(n) || volid_split(n->volid, storage, &volname, NULL) < 0)
                                continue;
                        if (strlist_has(&held, n->volid) ||
                            running_has_name(json_get(running, "guests"), n->volid, true))
                                is_cut_off |= return_is_cut_off(list->core, fencing_state->fenced, node, storage);
                }
                if (is_cut_off && !g->is_template) /* api/hidden.c finds a hidden name by the word before it */
                        strlist_append(&ids, problem_text(list, "guest %s", g->id));
        }
        text = ids.n > 0 ? strlist_join(&ids, ", ") : NULL;
        return text ? problem_text(list, "%s", text) : NULL;
}

/* Reports a fence that storaged has made unasked, for a guest that was taken over. */
static void add_fenced_for_recovery(Problems *list, const FencingState *fencing_state, const char *node)
{
        const char *guests = list_cut_off_guests(list, fencing_state, node);
        const Problem p = { "NODE_FENCED_FOR_RECOVERY", SEVERITY_ERROR, .member = node,
                            .remedy = "bring that node back; storaged then ends its old guests and unfences it. If "
                                      "that does not happen, reboot it",
                            .alarm = { "node-fenced", .is_shared = true, .is_immediate = true } };

        if (guests)
                problem_add(list, &p,
                            MSG(FENCED_FOR_TAKEOVER_GUESTS,
                                "node '%s' was fenced, because guests that may still run there are taken over. These "
                                "guests of that node lose their writes until it is unfenced: %s"),
                            node, guests);
        else
                problem_add(list, &p,
                            MSG(FENCED_FOR_TAKEOVER,
                                "node '%s' was fenced, because guests that may still run there are taken over"),
                            node);
}

static void add_fenced(Problems *list, const FencingState *fencing_state, const char *node, json_object *entry)
{
        bool is_back = has_returned(list->core, fencing_state, node, entry);
        Problem p = { is_back ? "NODE_STILL_FENCED" : "NODE_FENCED", .member = node,
                      .alarm = { "node-fenced", .is_shared = true, .is_immediate = true } };

        if (str_eq(json_get_string(entry, "state"), "unfencing"))
                p.remedy = problem_text(
                        list, PUBLIC_MSG(DO_UNFENCE_AGAIN, "`pvesm unfence %s` has not finished: repeat it", node),
                        node);
        else if (strlist_has(&fencing_state->nodes, node) && fenced_is_automatic(fencing_state->fenced, node))
                p.remedy = MSG(DO_BRING_NODE_BACK, "bring that node back, or reboot it; storaged then unfences it");
        else if (!strlist_has(&fencing_state->nodes, node))
                p.remedy = problem_text(list,
                                        PUBLIC_MSG(DO_FORCE_UNFENCE,
                                                   "once it is reinstalled or scrapped, run `pvesm unfence %s --force`",
                                                   node),
                                        node);
        else
                p.remedy = problem_text(
                        list, PUBLIC_MSG(DO_UNFENCE, "%s, run `pvesm unfence %s` on another node", reason, node),
                        is_back ? PUBLIC_MSG(IF_REPAIRED, "if it is repaired")
                                : PUBLIC_MSG(AFTER_REBOOT, "after it was repaired and has rebooted"),
                        node);
        problem_add(list, &p, "node '%s' %s fenced: the shared storages refuse it", node,
                    is_back ? "has rebooted and rejoined, but is still" : "is");
}

static const char *format_time(Problems *list, uint64_t seconds)
{
        const time_t t = (time_t) seconds;
        char text[32] = "";
        struct tm tm;

        if (gmtime_r(&t, &tm))
                (void) strftime(text, sizeof(text), "%Y-%m-%d %H:%M UTC", &tm);
        return problem_text(list, "%s", text);
}

static void add_restored(Problems *list, const char *node, const char *storage, uint64_t restored_s)
{
        const Problem p = { "FENCE_RESTORED",
                            SEVERITY_ERROR,
                            .member = node,
                            .since = restored_s,
                            .object = problem_text(list, "%s/%s", node, storage),
                            .remedy = problem_text(list,
                                                   MSG(POWER_NODE_OFF,
                                                       "power the node off, and check the disks that were taken over "
                                                       "from it; `pvesm fence %s` then ends this alarm"),
                                                   node),
                            .alarm = { "fence-restored", node, storage, .is_shared = true, .is_immediate = true } };

        problem_add(list, &p,
                    MSG(STORAGE_LOST_FENCE_NODE, "storage '%s' had lost the fence of node '%s', which may have written "
                                                 "there until storaged restored the fence at %s"),
                    storage, node, format_time(list, restored_s));
}

static void add_ending(Problems *list, const char *node, const char *storage, json_object *row)
{
        const uint64_t end_s = json_get_uint(row, "ends", 0);
        Problem p = { "FENCE_ENDS", .member = node, .object = problem_text(list, "%s/%s", node, storage),
                      .remedy = MSG(REBOOT_NODE_POWER_OFF, "reboot the node or power it off before then") };

        if (fencing_ends_soon(end_s, clock_usec(CLOCK_REALTIME) / USEC_PER_SEC))
                p.alarm = (ProblemAlarm) { "fence-ends", node, storage, .is_error = true, .is_shared = true };
        problem_add(list, &p,
                    MSG(FENCE_NODE_STORAGE,
                        "the fence of node '%s' on storage '%s' (%s) ends at %s, and can't be prolonged"),
                    node, storage, json_get_string(row, "method") ?: "", format_time(list, end_s));
}

static void check_rows(Problems *list, const char *node, json_object *entry)
{
        json_object_object_foreach (json_get(entry, "storages"), id, row) {
                if (json_get(row, "restored"))
                        add_restored(list, node, id, json_get_uint(row, "restored", 0));
                if (json_get(row, "ends") && json_get_int(row, "fenced", 0) == 1)
                        add_ending(list, node, id, row);
        }
}

static void check_majority(Problems *list)
{
        const Membership *m = list->core->members;
        const Problem p = { "NO_MAJORITY",
                            .remedy = PUBLIC_MSG(DO_REGAIN_MAJORITY,
                                                 "start the missing nodes; if they are lost, fence and remove them") };

        if (membership_is_settled(m) && membership_is_quorate(m) && !membership_is_majority(m))
                problem_add(list, &p,
                            PUBLIC_MSG(NO_MAJORITY, "this side has quorum without a majority of the votes: the missing "
                                                    "nodes may be running with a quorum of their own"));
}

static void check_record(Problems *list, const FencingState *fencing_state)
{
        const Problem off = {
                "FENCING_NOT_AUTOMATIC", SEVERITY_ERROR, .object = "cluster.cfg",
                .remedy = PUBLIC_MSG(
                        DO_CORRECT_CLUSTER_CFG,
                        "correct that with `pvesm fencing set`; until then no node is fenced or reset automatically"),
                .alarm = { "fencing-off", .is_shared = true }
        };

        if (fencing_state->options.error[0])
                problem_add(list, &off, "%s", fencing_state->options.error);
        json_object_object_foreach (fencing_state->fenced, node, entry) {
                const char *state = json_get_string(entry, "state");

                if (str_eq(state, "fencing") || str_eq(state, "incomplete"))
                        add_incomplete(list, fencing_state, node, entry);
                else if (str_eq(state, "fenced") && json_get(entry, "only"))
                        add_fenced_for_recovery(list, fencing_state, node);
                else if (fenced_has(fencing_state->fenced, node))
                        add_fenced(list, fencing_state, node, entry);
                if (fencing_is_in_force(state))
                        check_rows(list, node, entry);
        }
}

void problems_of_fences(Problems *list)
{
        static const char *const alarms[] = { "node-fenced", "fence-incomplete", "fence-restored", "fence-ends",
                                              "fencing-off" };
        const Problem damaged = { "FENCE_RECORD_DAMAGED", SEVERITY_ERROR, .object = "state.json" };
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (!membership_is_cluster(list->core->members) && !fencing_has_fences(list->core))
                return;
        check_majority(list);
        r = job_fencing_state_load(list->job, &fencing_state, &why);
        if (r >= 0)
                check_record(list, &fencing_state);
        else if (r == -EBADMSG)
                problem_add(list, &damaged, "%s", why.text);
        for (size_t i = 0; i < sizeof(alarms) / sizeof(alarms[0]); i++)
                if (r < 0 || !membership_is_majority(list->core->members))
                        problem_undecided(list, alarms[i], NULL);
}
