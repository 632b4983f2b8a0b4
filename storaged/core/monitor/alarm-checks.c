/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Turns the list of problems into a report for the ledgers. */
#include "core/monitor/alarm-checks.h"

#include "base/clock.h"
#include "cluster/membership.h"
#include "core/monitor/monitor.h"
#include "core/monitor/problems.h"
#include "wire/json.h"

#define SUMMARY_MAX 600 /* so that the ledger fits into a file of the cluster */

static int suspect(Findings *f, Problems *list, const Problem *p)
{
        const Monitor *m = list->core->monitor;
        const ProblemAlarm *a = &p->alarm;
        const char *node = list->core->node;
        bool is_error = a->is_error || p->severity == SEVERITY_ERROR;
        AUTO_JSON *o = NULL;
        char id[ALARM_ID_SIZE];
        uint64_t now = now_usec(), since;
        json_object *to;

        problem_format_alarm_id(p, node, id);
        since = json_get_uint(m->alarms.suspects, id, now);
        if (json_add_uint(f->suspects, id, since) < 0)
                return -ENOMEM;
        if (now - since < m->config.delay_s * USEC_PER_SEC) {
                problem_undecided(list, id, NULL);
                return 0;
        }
        to = a->is_isolated || !membership_is_cluster(m->core->members) || json_get(m->alarms.local, id) ? f->local
                                                                                                         : f->shared;
        if (json_get(to, id) && !is_error)
                return 0;
        o = json_object_new_object();
        if (json_add_string(o, "code", a->name) < 0 ||
            json_add_string(o, "object", problem_get_alarm_object(p, node)) < 0 ||
            json_add_string(o, "severity", is_error ? "error" : "warning") < 0 ||
            json_add_string(o, "summary", problem_text(list, "%.*s", SUMMARY_MAX, a->text ?: p->summary)) < 0 ||
            json_add_string(o, "owner", a->is_shared ? NULL : node) < 0)
                return -ENOMEM;
        return json_add(to, id, TAKE(o));
}

/* After a restart the forecast has to be read first. */
static void read_forecasts(Job *j, Monitor *m)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Config *config = m->core->config;
        const char *last = NULL;
        JobCall *call;

        for (size_t i = 0; i < config->n_storages; i++) {
                if (!storage_is_nearly_full(m->core, config->storages[i]))
                        continue;
                if (last)
                        history_query_forecast(m, last, monitor_ignore_reply, NULL);
                last = config->storages[i]->id;
        }
        call = last ? job_call_new(j, &err, "reading the history") : NULL;
        if (!call)
                return;
        history_query_forecast(m, last, job_call_on_reply, call); /* queries are answered in order */
        (void) job_call_wait(call, NULL, NULL, NULL, &err);
}

void findings_deinit(Findings *f)
{
        json_object_put(f->report.unknown);
        json_object_put(f->report.elsewhere);
        json_object_put(f->report.members);
        json_object_put(f->local);
        json_object_put(f->shared);
        json_object_put(f->suspects);
}

static int make_report(Findings *f, Problems *list)
{
        const Membership *membership = list->core->members;
        size_t n;
        const Member *members = membership_get_members(membership, &n);

        *f = (Findings) { .local = json_object_new_object(),
                          .shared = json_object_new_object(),
                          .suspects = json_object_new_object(),
                          .is_quorate = membership_is_settled(membership) && membership_is_quorate(membership) };
        f->report = (Report) { .node = list->core->node, .now = time(NULL), .members = json_object_new_object() };
        for (size_t i = 0; i < n; i++)
                if (json_add_bool01(f->report.members, members[i].name, members[i].is_online) < 0)
                        return -ENOMEM;
        PROBLEMS_EACH (p, list)
                if (p->alarm.name && suspect(f, list, p) < 0)
                        return -ENOMEM;
        f->report.unknown = TAKE(list->unknown);
        f->report.elsewhere = TAKE(list->elsewhere);
        return list->has_failed || !f->local || !f->shared ? -ENOMEM : 0;
}

int job_alarm_checks_run(Job *j, Findings *f, struct storaged_error *err)
{
        AUTO(problems_deinit) Problems list = { job_get_core(j), j, PROBLEMS_ALARMED };
        Monitor *m = list.core->monitor;
        int r;

        job_lun_watch_read(j);
        read_forecasts(j, m);
        r = problems_find(&list, m->checks, err);
        if (r < 0)
                return r;
        if (make_report(f, &list) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        alarms_forget_suspects(m);
        m->alarms.suspects = TAKE(f->suspects);
        return 0;
}
