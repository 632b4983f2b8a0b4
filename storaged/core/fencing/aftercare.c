/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record and the storages can drift apart. The storages are right. */
#include "core/fencing/aftercare.h"

#include <errno.h>

#include "base/log.h"
#include "cluster/membership.h"
#include "core/fencing/rules.h"
#include "core/fencing/step.h"

/* --- a split has healed, and the other side's files have won */

int aftercare_find_dropped(const char *self, json_object *before, json_object *after, json_object **dropped)
{
        if (!before)
                return 0;
        json_object_object_foreach (before, node, entry) {
                if (json_get(after, node) || json_get_int(entry, "alone", 0) != 1 ||
                    !str_eq(json_get_string(entry, "by"), self) || str_eq(json_get_string(entry, "state"), "unfencing"))
                        continue;
                if (!*dropped)
                        *dropped = json_object_new_array();
                if (json_add_string(entry, "node", node) < 0 || json_push(*dropped, json_object_get(entry)) < 0)
                        return -ENOMEM;
        }
        return 0;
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

int job_aftercare_restore(Job *j, json_object *entry, struct storaged_error *err)
{
        AUTO(roster_deinit) Roster roster = { 0 };
        const char *node = json_get_string(entry, "node");
        int r = job_roster_lock(j, &roster, err);

        if (r < 0 || json_get(roster.fenced, node))
                return r;
        if (!is_confirmed(j, entry)) /* it was unfenced */
                return job_check_stop(j, err);
        log_warning("the cluster had lost the record that node '%s' is fenced; it is being restored", node);
        if (json_add(roster.fenced, node, json_object_get(entry)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        return job_roster_save(j, &roster, err);
}

/* --- a fence has failed, or was interrupted */

static bool is_keeper(const Core *c, const Roster *roster, json_object *entry)
{
        AUTO(freep) KeeperFacts *members = calloc(roster->nodes.n, sizeof(*members));
        size_t n = members ? roster->nodes.n : 0, keeper;

        for (size_t i = 0; i < n; i++) {
                const char *node = roster->nodes.items[i];

                members[i] = (KeeperFacts) { .is_online = roster_is_online(c, node),
                                             .is_fenced = fenced_has(roster->fenced, node),
                                             .has_watchdog = roster_has_watchdog(roster, node),
                                             .is_author = str_eq(json_get_string(entry, "by"), node) };
        }
        keeper = fencing_pick_keeper(members, n);
        return keeper < n && str_eq(roster->nodes.items[keeper], c->node);
}

bool aftercare_is_retry_due(const Core *c, const Roster *roster, const char *node)
{
        json_object *entry = json_get(roster->fenced, node);
        RetryFacts facts = { .state = json_get_string(entry, "state"),
                             .is_automatic = roster->options.is_automatic,
                             .is_online = roster_is_online(c, node) };

        if (!entry || !roster->is_cluster || !membership_is_majority(c->members))
                return false;
        json_object_object_foreach (json_get(entry, "storages"), id, row)
                facts.has_failed_storage |= json_get_int(row, "fenced", 0) != 1 &&
                                            fencing_step_is_offered(config_find(c->config, id), "fence");
        return fencing_wants_retry(&facts) && is_keeper(c, roster, entry);
}
