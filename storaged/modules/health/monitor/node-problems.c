/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The problems of this node and of the cluster. */
#include <time.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "cluster/membership.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/links.h"
#include "core/nodes/releases.h"
#include "host/abandoned.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/alarms.h"
#include "modules/health/monitor/ledger.h"
#include "modules/health/monitor/problems.h"
#include "modules/health/monitor/state.h"

#define DAY_S 86400
#define CERTIFICATE_WARNING_S (14 * DAY_S)

const char *problems_format_day(Problems *list, int64_t when)
{
        time_t t = (time_t) when;
        char day[32];
        struct tm tm;

        return gmtime_r(&t, &tm) && strftime(day, sizeof(day), "%Y-%m-%d", &tm) > 0
                       ? problem_text(list, "%s", day)
                       : MSG(UNKNOWN_DAY, "an unknown day");
}

static bool is_quorate(const Core *c)
{
        return membership_is_settled(c->members) && membership_is_quorate(c->members);
}

/* Reports the lack of quorum. Only the first node of a partition raises the alarm. */
static void check_quorum(Problems *list, const Member *members, size_t n)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = list->core;
        Problem p = { "NO_QUORUM", SEVERITY_ERROR,
                      .remedy = PUBLIC_MSG(DO_START_NODES,
                                           "start the missing nodes; check the network with corosync-cfgtool -s"),
                      .alarm = { "no-quorum", .is_isolated = true } };
        const Member *first = NULL;
        char id[ALARM_ID_SIZE];

        for (size_t i = 0; i < n && !first; i++)
                if (members[i].is_online)
                        first = &members[i];
        problem_format_alarm_id(&p, c->node, id);
        const Monitor *m = health_module_state(c)->monitor;
        const bool is_raised_here = m && ledger_is_open(m->alarms->local, id);
        if (first && !first->is_local && !is_raised_here)
                p.alarm.name = NULL;
        p.alarm.text = problem_text(
                list,
                PUBLIC_MSG(ALARM_NO_QUORUM, "node '%s' has no quorum: shared storages can't be changed there", node),
                c->node);
        problem_add(list, &p, "%s", membership_check_quorum(c->members, &why) < 0 ? why.text : p.alarm.text);
}

void problems_of_members(Problems *list)
{
        size_t n = 0;
        const Member *members = membership_get_members(list->core->members, &n);
        bool has_quorum = is_quorate(list->core);

        if (!has_quorum)
                check_quorum(list, members, n);
        for (size_t i = 0; i < n; i++) {
                /*
                 * The remedy says to fence first: a removed node can't be told to stop, and may still write to its
                 * volumes.
                 */
                Problem p = { "NODE_OFFLINE", .member = members[i].name,
                              .alarm = { has_quorum ? "node-offline" : NULL, .is_error = true, .is_shared = true } };

                if (members[i].is_online)
                        continue;
                p.remedy = problem_text(list,
                                        PUBLIC_MSG(DO_START_NODE,
                                                   "start it; if it is lost, run `pvesm fence %s` before you take over "
                                                   "its volumes or remove it",
                                                   node),
                                        p.member);
                problem_add(list, &p, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node), members[i].name);
        }
}

void problems_of_releases(Problems *list)
{
        MEMBER_EACH (m, list->core->members) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const Problem p = { "NODE_TOO_OLD", SEVERITY_ERROR, .member = m->name,
                                    .remedy = "install the newer packages on that node, and restart storaged and "
                                              "clusterfs there" };

                if (release_check(list->core, m->name, &why) < 0)
                        problem_add(list, &p, "%s", why.text);
        }
}

/* Reports a failure to read or write the cluster's stored list of alarms. Each periodic check accesses that list. */
void problems_of_cluster_directory(Problems *list)
{
        const Monitor *m = health_module_state(list->core)->monitor;
        const Problem p = { "CLUSTER_DIRECTORY_READ_ONLY", SEVERITY_ERROR, .is_cached = true,
                            .remedy = PUBLIC_MSG(DO_READ_CLUSTERFS_LOG, "see the log of the cluster file system"),
                            .alarm = { "cluster-directory", .is_isolated = true } };
        const struct storaged_error *failure;

        if (!m || !is_quorate(list->core)) {
                problem_undecided(list, p.alarm.name, NULL);
                return;
        }
        failure = m->alarms->read_error.code ? &m->alarms->read_error : &m->alarms->write_error;
        if (failure->code)
                problem_add(list, &p,
                            PUBLIC_MSG(CLUSTER_DIRECTORY_UNUSABLE, "node '%s' can't use the cluster directory: %s",
                                       node, reason),
                            list->core->node, failure->text);
}

static void check_certificate(Problems *list, Problem p, bool is_known, int64_t end)
{
        const Monitor *m = health_module_state(list->core)->monitor;
        int64_t now = time(NULL);

        p.alarm.name = "certificate-expires";
        p.severity = end <= now ? SEVERITY_ERROR : SEVERITY_WARNING;
        /*
         * Neither raise nor end the alarm just after storaged's start, because the first check runs before the
         * certificates are read.
         */
        if (!is_known && m && now_usec() - m->start_usec < 60 * USEC_PER_SEC)
                problem_undecided(list, p.alarm.name, p.alarm.object);
        if (!is_known || end - now >= CERTIFICATE_WARNING_S)
                return;
        p.alarm.text = problem_text(list, "the %s certificate of node '%s' %s on %s", p.alarm.object, list->core->node,
                                    end <= now ? "expired" : "expires", problems_format_day(list, end));
        if (str_eq(p.alarm.object, "cluster") && end > now)
                problem_add(list, &p,
                            PUBLIC_MSG(CERTIFICATE_ENDS,
                                       "this node's certificate expires in %lld days and should have been renewed",
                                       days),
                            (long long) ((end - now) / DAY_S));
        else
                problem_add(list, &p, "%s", p.alarm.text);
}

void problems_of_certificates(Problems *list)
{
        int64_t end = 0;
        bool is_known = https_cert_get_end(list->core->https_cert, &end) >= 0;

        check_certificate(
                list,
                (Problem) {
                        "HTTPS_CERTIFICATE_ENDS", .alarm.object = "https",
                        .remedy = PUBLIC_MSG(DO_INSTALL_CERTIFICATE,
                                             "install a new certificate; if storaged has made this one, see its log") },
                is_known, end);
        is_known = links_get_certificate_end(list->core->links, &end) >= 0;
        check_certificate(
                list,
                (Problem) { "CERTIFICATE_ENDS", .alarm.object = "cluster",
                            .remedy = PUBLIC_MSG(DO_CHECK_RENEWAL, "see storaged's log for why it is not renewed") },
                is_known, end);
}

void problems_of_workers(Problems *list)
{
        const Core *c = list->core;
        int n = c->workers ? abandoned_count_all(c->workers, c->paths.run) : 0;
        Problem p = { "WORKERS_ABANDONED", .alarm.name = "workers-hang",
                      .remedy = PUBLIC_MSG(
                              DO_FREE_WORKERS,
                              "repair the storage that they wait for; or move all guests away, then reboot") };

        alloc_check(n >= 0);
        if (n <= 0)
                return;
        p.alarm.text = problem_text(
                list, PUBLIC_MSG(ALARM_WORKERS, "%d worker process(es) on node '%s' hang in the kernel", count, node),
                n, c->node);
        problem_add(list, &p,
                    PUBLIC_MSG(WORKERS_ABANDONED, "%d worker processes hang in the kernel and were abandoned", count),
                    n);
}
