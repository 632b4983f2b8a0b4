/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks every minute that storaged's plugin for Proxmox VE still works. That is cheap, because host.c runs the program
 * pve-check only if a file has changed, or if the last result is some minutes old or was a failure.
 *
 * The result is kept in the module's `pve_findings` as {"failure", "limit"}. Each member is present only if there is
 * such a problem, and only if a storage relies on the plugin.
 */
#include "modules/proxmox/plugin-watch.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/foreign.h"
#include "core/job/thread.h"
#include "core/storage/managed.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/module-state.h"
#include "modules/proxmox/settings-rules.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PERIOD_USEC (60 * USEC_PER_SEC)

static int list_managed(Core *c, void *ids, struct storaged_error *err)
{
        return managed_list(&c->paths, ids, err);
}

static bool has_added_setting(const StorageConfig *s)
{
        for (size_t i = 0; i < s->n_pairs; i++)
                if (pve_is_added_property(s, s->pairs[i].key))
                        return true;
        return storage_is_added_type(s);
}

int job_pve_find_dependent(Job *j, char **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList managed = STRLIST_INIT;
        const Core *c = job_get_core(j);

        TRY(job_in_io_thread(j, list_managed, &managed, err));
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (strlist_has(&managed, s->id) || has_added_setting(s)) {
                        *ret = xasprintf("%s", s->id);
                        return 0;
                }
        }
        *ret = NULL;
        return 0;
}

static int job_add_findings(Job *j, json_object *findings, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *state = NULL;
        int r = job_pve_probe(j, &state, &why);

        if (r == -ECANCELED)
                return error_quote(err, r, &why, "%s", why.text);
        if (r < 0 || pve_judge(state, job_get_core(j)->node, NULL, &why) < 0)
                JSON_SET(findings, J_STRING("failure", why.text));
        else
                JSON_SET(findings, J_TEXT("limit", json_object_get_string(json_get_row(json_get(state, "limits"), 0))));
        return 0;
}

static int check_plugin(Job *j, void *data, struct storaged_error *err)
{
        AUTO_JSON *findings = json_empty_object();
        AUTO(freep) char *dependent = NULL;
        Core *c = job_get_core(j);

        (void) data;
        TRY(job_pve_find_dependent(j, &dependent, err));
        if (dependent)
                TRY(job_add_findings(j, findings, err));
        json_object_put(proxmox_module_state(c)->pve_findings);
        proxmox_module_state(c)->pve_findings = TAKE(findings);
        return 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (pve_is_host(c))
                background_task_schedule(c, &pve_plugin_background_task, 0);
}

const BackgroundTask pve_plugin_background_task = {
        .name = "watch",
        .id = "plugin",
        .wake_on = WAKE_ON_READY,
        .on_event = on_event,
        .period_usec = PERIOD_USEC,
        .run = check_plugin,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = PERIOD_USEC,
        .failure = "can't check storaged's plugin for Proxmox VE",
};

void problems_of_pve_plugin(Problems *list)
{
        const Problem failed = { "PVE_PLUGIN_MISSING", SEVERITY_ERROR, .is_cached = true, .remedy = PVE_REPAIR_ADVICE,
                                 .alarm.name = "pve-plugin" };
        const Problem limited = { "PVE_PLUGIN_LIMITED", SEVERITY_WARNING, .is_cached = true,
                                  .remedy = PVE_UPGRADE_ADVICE, .alarm.name = "pve-plugin" };
        const Core *c = list->core;
        const char *failure = json_get_string(proxmox_module_state(c)->pve_findings, "failure");
        const char *limit = json_get_string(proxmox_module_state(c)->pve_findings, "limit");

        if (!proxmox_module_state(c)->pve_findings && pve_is_host(c))
                problem_undecided(list, failed.alarm.name, NULL);
        if (failure)
                problem_add(list, &failed, "%s", failure);
        if (limit)
                problem_add(list, &limited, "Proxmox VE on node '%s' has changed: %s", c->node, limit);
}
