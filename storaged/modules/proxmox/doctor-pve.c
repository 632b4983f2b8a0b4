/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The doctor's checks on a node of Proxmox VE. They cover storaged's plugin, storages with a lock manager, and the
 * start order of the systemd units.
 */
#include <errno.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/proxmox/doctor-pve.h"
#include "core/storage/managed.h"
#include "core/storage/sharing.h"
#include "core/storage/storage.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/plugin-watch.h"
#include "wire/json-rows.h"

#define SYSTEMCTL_TIMEOUT_S 10
#define REINSTALL(package) "reinstall the package " package ", check for overrides with `systemctl cat`"

static int list_managed(Core *c, void *ids, struct storaged_error *err)
{
        return managed_list(&c->paths, ids, err);
}

static enum severity get_severity_of_failure(const Core *c, const char *dependent)
{
        if (dependent)
                return SEVERITY_ERROR;
        return pve_has_package(c) ? SEVERITY_WARNING : SEVERITY_INFO;
}

static void check_plugin(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *dependent = NULL;
        AUTO_JSON *state = NULL;

        if (job_pve_find_dependent(d->job, &dependent, &why) < 0) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", why.text);
                return;
        }
        if (job_pve_probe(d->job, &state, &why) < 0 || pve_judge(state, d->node, NULL, &why) < 0) {
                problem_add(
                        &d->problems,
                        &(Problem) { "PVE_PLUGIN_MISSING", get_severity_of_failure(d->core, dependent),
                                     .object = dependent, .remedy = PVE_REPAIR_ADVICE },
                        PUBLIC_MSG(
                                PVE_IGNORES_LEASES,
                                "Proxmox VE ignores leases here, and deletes from storage.cfg what it doesn't know; %s",
                                reason),
                        why.text);
                return;
        }
        problem_add(&d->problems, &(Problem) { "PVE_PLUGIN", SEVERITY_OK },
                    MSG(PVE_LOADS_STORAGED_PLUGIN, "Proxmox VE loads storaged's plugin %s"),
                    json_get_string(state, "plugin"));
        JSON_EACH (limit, json_get(state, "limits"))
                problem_add(&d->problems,
                            &(Problem) { "PVE_PLUGIN_LIMITED", SEVERITY_WARNING, .remedy = PVE_UPGRADE_ADVICE },
                            "Proxmox VE on node '%s' has changed: %s", d->node, json_object_get_string(limit));
}

/* Checks that Proxmox VE can use the storage safely. Returns true if the storage uses a lock manager. */
static bool check_storage(Doctor *d, const StorageConfig *s, bool is_managed)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        char id[256], action[320];
        const char *locking, *problem;
        bool is_shared = s->is_shared;

        if (is_managed)
                problem_add(&d->problems, &(Problem) { "MANAGED", SEVERITY_OK, .storage = s->id },
                            MSG(PVE_ASKS_STORAGED_VOLUMES, "Proxmox VE asks storaged for its volumes"));
        /*
         * Skip an inactive storage silently, because the doctor's general check of the storage reports why it is
         * inactive.
         */
        if (!sharing_can_be_asked(s) || storage_get_status(d->core, s)->state != STORAGE_ACTIVE)
                return false;
        (void) snprintf(id, sizeof(id), "%s", s->id);
        (void) snprintf(action, sizeof(action), PUBLIC_MSG(DO_MANAGE, "run `pvesm manage %s`", storage), id);
        if (job_act_on_nodes_of(d->job, s, d->node, "sharing", &answers, &why) < 0 || answers.n == 0)
                return false;
        if (!answers.items[0].data)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING, .storage = id }, "%s",
                            answers.items[0].err.text);
        locking = json_get_string(answers.items[0].data, "locking");
        problem = json_get_string(answers.items[0].data, "host-problem");
        is_shared |= json_get_bool(answers.items[0].data, "shared", false);
        is_shared |= json_get_bool(answers.items[0].data, "san", false);
        if (locking && !is_managed)
                problem_add(&d->problems, &(Problem) { "NOT_MANAGED", SEVERITY_ERROR, .storage = id, .remedy = action },
                            PUBLIC_MSG(PVE_NOT_MANAGED,
                                       "it has %s locks and is not managed, so guests of Proxmox VE can't migrate",
                                       locking),
                            locking);
        else if (!is_managed && is_shared)
                problem_add(&d->problems,
                            &(Problem) { "NOT_MANAGED", SEVERITY_WARNING, .storage = id, .remedy = action },
                            PUBLIC_MSG(PVE_NO_LEASES,
                                       "it is not managed, so nothing keeps two nodes from using the same volume"));
        if (problem)
                problem_add(&d->problems,
                            &(Problem) { "HOST_NOT_SET_UP", SEVERITY_ERROR, .storage = id, .remedy = action },
                            PUBLIC_MSG(PVE_CANNOT_USE, "Proxmox VE's own code can't use it: %s", reason), problem);
        return locking != NULL;
}

/* --- checking the properties of systemd units */

typedef struct UnitRule {
        const char *unit, *property, *words; /* the property must have one of these words */
        bool is_for_locks;
        const char *problem, *action;
} UnitRule;

static const UnitRule unit_rules[] = {
        { "pve-storage.target", "After", "storaged.service", false,
          MSG(GUESTS_MAY_START_BEFORE_STORAGED, "guests may start before storaged, and stop after it"),
          REINSTALL("storaged") },
        { "storaged.service", "UnitFileState", "enabled", false,
          MSG(STORAGED_NOT_START_BOOT, "storaged does not start at boot"), "systemctl enable storaged" },
        { "pve-storage.target", "Wants", "storaged-lockspaces.service", true,
          MSG(BOOT_GUESTS_MAY_START_BEFORE_LOCKS, "at boot, guests may start before the locks of their volume groups"),
          REINSTALL("storaged-lvm") },
        { "lvmlockd.service", "UnitFileState", "enabled", true,
          MSG(LVMLOCKD_NOT_START_BOOT, "lvmlockd does not start at boot"), "systemctl enable lvmlockd" },
        { "lvmlocks.service", "UnitFileState", "enabled", true,
          MSG(LOCKSPACES_NOT_STOPPED_SHUTDOWN, "the lockspaces are not stopped at shutdown"),
          "systemctl enable --now lvmlocks" },
        { "lvmlocks.service", "ActiveState", "active activating", true,
          MSG(LOCKSPACES_NOT_STOPPED_NEXT, "the lockspaces are not stopped at the next shutdown"),
          "systemctl start lvmlocks" },
};

/* Returns 1 if the unit's property has one of the words that the rule requires. */
static int check_rule(Doctor *d, const char *systemctl, const UnitRule *rule, struct storaged_error *err)
{
        const char *const argv[] = { systemctl, "show", "--value", "--property", rule->property, rule->unit, NULL };
        AUTO(strlist_deinit) StrList found = STRLIST_INIT, wanted = STRLIST_INIT;
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;

        TRY(job_run(d->job, argv, SYSTEMCTL_TIMEOUT_S, &result, err));
        if (result.status != 0)
                return error_set(err, -EIO, MSG(SYSTEMCTL_CANNOT_SHOW, "systemctl can't show %s: %s"), rule->unit,
                                 result.last_error);
        if (strlist_split(&found, result.out, " \n") < 0 || strlist_split(&wanted, rule->words, " ") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < wanted.n; i++)
                if (strlist_has(&found, wanted.items[i]))
                        return 1;
        return 0;
}

static void check_units(Doctor *d, bool has_locks)
{
        AUTO(freep) char *booted = NULL, *systemctl = NULL;
        bool is_right = true;

        booted = xasprintf("%s/run/systemd/system", d->core->paths.root);
        if (access(booted, F_OK) < 0)
                return;
        systemctl = xasprintf("%s/bin/systemctl", d->core->paths.root);
        for (size_t i = 0; i < sizeof(unit_rules) / sizeof(unit_rules[0]); i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const UnitRule *rule = &unit_rules[i];
                int r = rule->is_for_locks && !has_locks ? 1 : check_rule(d, systemctl, rule, &why);

                if (r < 0) {
                        problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING, .object = rule->unit },
                                    "%s", why.text);
                        return;
                }
                if (r == 0)
                        problem_add(&d->problems,
                                    &(Problem) { "BOOT_ORDER_WRONG", SEVERITY_WARNING, .object = rule->unit,
                                                 .remedy = rule->action },
                                    "%s", rule->problem);
                is_right &= r > 0;
        }
        if (is_right)
                problem_add(&d->problems, &(Problem) { "BOOT_ORDER", SEVERITY_OK },
                            MSG(STORAGES_START_BEFORE_GUESTS, "storages start before guests, and stop after them"));
}

void check_pve(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList managed = STRLIST_INIT;
        const Core *c = d->core;
        bool has_locks = false;

        if (!pve_is_host(c))
                return;
        if (job_in_io_thread(d->job, list_managed, &managed, &why) < 0) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", why.text);
                return;
        }
        check_plugin(d);
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (storage_config_is_enabled_on(s, c->node))
                        has_locks |= check_storage(d, s, strlist_has(&managed, s->id));
        }
        check_units(d, has_locks);
}
