/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/doctor/problem-views.h"

#include "base/macro.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/storage/group.h"
#include "core/storage/status.h"
#include "core/volume/volume.h"
#include "core/module.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/group-problems.h"
#include "modules/health/monitor/monitor.h"
#include "modules/health/monitor/namesakes.h"
#include "modules/health/monitor/problems.h"
#include "modules/health/monitor/rounds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/message-codes.h"

static void on_status(void *call, const Reply *reply, const struct storaged_error *err)
{
        (void) reply;
        job_call_done(call, NULL, err);
}

static void refresh_status(Job *j, const char *storage, bool is_patient)
{
        const StatusFilter filter = { .storage = storage, .is_patient = is_patient, .as_text = true };
        struct storaged_error err = STORAGED_ERROR_INIT;
        JobCall *call = job_call_new(j, &err, "asking the storages");

        if (!call)
                return;
        status_query(job_get_core(j), &filter, on_status, call);
        (void) job_call_wait(call, NULL, NULL, NULL, &err);
}

/*
 * Returns whether the storage is on a volume group. If so, all LUNs are relevant, because any of them may hold a copy
 * of that group.
 */
static bool has_group(const Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && storage_get_volume_group(s);
}

void job_problems_refresh(Job *j, const char *storage)
{
        const Core *c = job_get_core(j);

        if (!health_module_state(c)->monitor)
                return;
        refresh_status(j, storage, true);
        if (!storage || has_group(c, storage) || storage_watch_get_luns(c, storage))
                job_lun_watch_read(j);
        if (health_module_state(c)->monitor->holders->found.n > 0 ||
            dead_holders_are_unknown(health_module_state(c)->monitor))
                job_dead_holders_read(j);
        if (!storage || has_group(c, storage))
                job_namesakes_read(j);
        job_open_volumes_read(j, storage);
}

/* --- listing the problems of this node */

int job_list_problems(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(problems_deinit) Problems list = { job_get_core(j), j, PROBLEMS_SHOWN };

        refresh_status(j, NULL, false);
        TRY(problems_find(&list, modules_get_problem_checks(), err));
        *ret = json_array();
        PROBLEMS_EACH (p, &list)
                json_array_append(*ret, problem_to_json(p, list.core->node));
        return 0;
}

/* --- reporting the health and problems of one storage */

static int add_finding(json_object *findings, const Problem *p)
{
        json_object *row = json_push_object(findings);

        JSON_SET(row, J_STRING("code", p->code), J_STRING("severity", severity_to_string(p->severity)));
        if (message_code_add(row, "summary", p->summary) < 0 || message_code_add(row, "action", p->remedy) < 0)
                return -ENOMEM;
        JSON_SET(row, J_BOOL01("repairable", false));
        return 0;
}

static bool is_among(json_object *findings, size_t n, const Problem *p)
{
        for (size_t i = 0; i < n; i++)
                if (str_eq(json_get_string(json_get_row(findings, i), "code"), p->code))
                        return true;
        return false;
}

/* Adds a failed LUN to the error's text, since the plugin only knows that it gets no answer. */
static int explain_failure(const Problems *list, struct storaged_error *err)
{
        const struct storaged_error plain = *err;

        PROBLEMS_EACH (p, list)
                if (p->lun && p->severity == SEVERITY_ERROR)
                        return error_set(err, plain.code, "%s; %s", plain.text, p->summary);
        return plain.code;
}

int job_storage_health(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        const VolumeCall call = { .op = VOLUME_HEALTH, .storage = storage };
        AUTO(problems_deinit) Problems list = { job_get_core(j), .use = PROBLEMS_SHOWN };
        AUTO_JSON *findings = NULL;
        const StorageConfig *s;
        size_t n_own;
        int r = job_volume(j, &call, &findings, err);

        if (r == -ECANCELED)
                return r;
        if (r >= 0)
                rounds_note_findings(health_module_state(list.core)->monitor, storage, findings);
        job_problems_refresh(j, storage);
        s = config_find(list.core->config, storage);
        if (s)
                problems_of_storage(&list, s);
        const bool has_no_own_checks = r == -EOPNOTSUPP && s && s->type && s->type->has_plugin;
        if (r < 0 && !has_no_own_checks)
                return explain_failure(&list, err);
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        if (!findings)
                findings = json_array();
        n_own = json_count_rows(findings);
        PROBLEMS_EACH (p, &list) {
                /* Skip the plugin's cached findings, because it has just returned fresh ones. */
                bool is_old_finding = p->is_cached && p->alarm.name;

                if (!is_old_finding && !is_among(findings, n_own, p) && add_finding(findings, p) < 0)
                        return error_oom(err);
        }
        *ret = TAKE(findings);
        return 0;
}
