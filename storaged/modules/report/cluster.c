/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The sources of a support report that are answers of the API. This node asks for each of them separately. So one that
 * hangs costs no other.
 */
#include <ctype.h>
#include <time.h>

#include "api/once.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/each.h"
#include "core/nodes/everywhere.h"
#include "modules/report/sources.h"
#include "wire/json-literal.h"

#define NODES_AT_ONCE 32
#define RECENT_TASKS 10   /* whose logs are included */
#define TROUBLED_TASKS 30 /* the same for older tasks that have failed or still run */
#define LOG_LINES 1000
#define LOCAL_EXTRA_S 10 /* a node needs time to end a program that hangs, and to say so */

typedef struct RouteSource {
        const char *file, *path, *about;
} RouteSource;

/* List only routes that an auditor may read, because the API keeps secrets from auditors. */
static const RouteSource cluster_routes[] = {
        { "alarms.json", "/cluster/alarms", "The open alarms" },
        { "doctor.json", "/cluster/doctor", "The problems of all nodes, and differences between them" },
        { "fences.json", "/cluster/fence", "Which nodes are fenced from which storages" },
        { "ha-resources.json", "/cluster/ha/resources", "The guests under high availability" },
        { "ha-rules.json", "/cluster/ha/rules", "The rules of high availability" },
        { "ha-status.json", "/cluster/ha/status/current", "The state of high availability" },
        { "links.json", "/cluster/config/links", "Corosync's links to the nodes" },
        { "lun-tests.json", "/cluster/lun-tests", "The results of `pvesm lun test`" },
        { "migrations.json", "/cluster/migrate", "The unfinished migrations" },
        { "status.json", "/cluster/status", "The quorum, and which nodes are online" },
        { "work.json", "/cluster/work", "The unfinished work of all nodes" },
};

/* Their paths follow /nodes/{node}. */
static const RouteSource node_routes[] = {
        { "doctor.json", "/doctor", "The node's problems, from a full examination" },
        { "locks.json", "/locks", "The cluster locks that the node holds or waits for" },
        { "lun-facts.json", "/lun-facts", "Firmware, limits and reservation keys of the LUNs, on each path" },
        { "luns.json", "/luns", "The LUNs and their paths" },
        { "machine.json", "/status", "Processors, memory and load" },
        { "multipath.json", "/multipath", "Whether the multipath configuration is applied" },
        { "ports.json", "/ports", "Fibre Channel ports, and sessions to targets" },
        { "problems.json", "/problems", "The problems that the node knew of without an examination" },
        { "proxmox.json", "/pve", "Whether Proxmox VE has loaded the plugin" },
        { "storages.json", "/storage", "State and usage of the storages" },
        { "work.json", "/work", "The unfinished work whose journals are on the node" },
        { "workers.json", "/workers", "The worker processes, and those that hang" },
};

static const RouteSource version_route = { "version.json", "/version",
                                           "The release (`storaged`), and the version of the API" };
static const RouteSource tasks_route = { "tasks.json", "/tasks?source=all&limit=200", "The latest tasks" };

/* A folder of the archive, and whom to ask for its files. */
typedef struct Folder {
        Report *report;
        const char *name;
        const char *node; /* NULL: this node, for paths below /cluster */
} Folder;

/* --- a request with a time limit */

typedef struct Question {
        const char *node, *path;
        unsigned timeout_s;
        bool is_answered;
        json_object *answer;
        sd_event_source *timer;
} Question;

static void ask_here(Core *c, void *data, reply_fn fn, void *userdata)
{
        const Question *q = data;
        AUTO(freep) char *target = xasprintf("/api2/json%s", q->path);

        api_route_internal(c, &(EverywhereCall) { .method = "GET" }, target, fn, userdata);
}

static int wait_for_answer(Job *j, void *data, struct storaged_error *err)
{
        Question *q = data;
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *const nodes[] = { q->node ?: job_get_core(j)->node, NULL };
        EverywhereCall call = { .nodes = nodes, .method = "GET", .path = q->path, .tries_offline = true };

        if (!q->node) {
                call.here = ask_here;
                call.here_data = q;
        }
        TRY(job_ask(j, &call, &answers, err));
        q->answer = answers.n > 0 ? json_object_get(answers.items[0].data) : NULL;
        q->is_answered = true;
        job_wake(q->timer);
        return 0;
}

static int wait_for_limit(Job *j, void *data, struct storaged_error *err)
{
        Question *q = data;

        if (!q->is_answered)
                TRY(job_sleep_until_woken(j, q->timeout_s * USEC_PER_SEC, &q->timer, err));
        if (!q->is_answered)
                return error_set(err, -ETIMEDOUT, MSG(REPORT_NO_ANSWER, "no answer within %u s"), q->timeout_s);
        return 0;
}

/* Even after a failure, the caller owns *ret. */
static int ask(Job *j, const char *node, const char *path, unsigned timeout_s, json_object **ret,
               struct storaged_error *err)
{
        Question q = { .node = node, .path = path, .timeout_s = timeout_s };
        int r = job_both(j, wait_for_answer, wait_for_limit, &q, err);

        *ret = q.answer;
        return r;
}

/* Adds the answer or the error as a file. Returns the answer, borrowed from the report, or NULL. */
static json_object *add_route(Job *j, const Folder *folder, const RouteSource *source)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        int r = ask(j, folder->node, source->path, folder->report->timeout_s, &answer, &why);

        report_add(folder->report, folder->name, source->file, source->about, answer, r < 0 ? why.text : NULL);
        return answer;
}

/* --- the logs of a node's tasks */

/* Returns a name such as tasks/20270104-055652-003-imgcopy.log, which the caller frees. */
static char *name_task_log(json_object *task, size_t position)
{
        time_t start = (time_t) json_get_int(task, "starttime", 0);
        const char *type = json_get_string(task, "type") ?: "";
        char when[32] = "";
        struct tm tm;
        int len = 0;

        if (gmtime_r(&start, &tm))
                (void) strftime(when, sizeof(when), "%Y%m%d-%H%M%S", &tm);
        while (isalnum((unsigned char) type[len]) || type[len] == '-')
                len++;
        return xasprintf("tasks/%s-%03zu-%.*s.log", when, position, len, type);
}

static int fetch_task_log(Job *j, const Folder *folder, json_object *task, unsigned timeout_s, json_object **ret,
                          struct storaged_error *err)
{
        const char *upid = json_get_string(task, "upid") ?: "";
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, text = STRBUF_INIT;
        AUTO_JSON *lines = NULL;

        strbuf_adds(&path, "/tasks/");
        everywhere_encode(&path, upid);
        strbuf_addf(&path, "/log?limit=%d", LOG_LINES);
        alloc_check(strbuf_error(&path) == 0);
        TRY(ask(j, folder->node, path.data, timeout_s, &lines, err));

        strbuf_addf(&text, "%s\nstatus: %s\n\n", upid, json_get_string(task, "status") ?: "RUNNING");
        JSON_EACH (line, lines)
                strbuf_addf(&text, "%s\n", json_get_string(line, "t") ?: "");
        if (strbuf_error(&text) < 0)
                return error_oom(err);
        *ret = json_string(text.data);
        if (json_count_rows(lines) >= LOG_LINES)
                return error_set(err, -EFBIG, MSG(REPORT_LOG_CUT, "only the first %d lines are included"), LOG_LINES);
        return 0;
}

/* All logs of a node share one time limit. */
static void add_tasks(Job *j, const Folder *folder)
{
        json_object *tasks = add_route(j, folder, &tasks_route);
        uint64_t deadline = clock_usec(CLOCK_MONOTONIC) + folder->report->timeout_s * USEC_PER_SEC;
        size_t n_troubled = 0;

        JSON_EACH (task, tasks) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                uint64_t now = clock_usec(CLOCK_MONOTONIC);
                AUTO(freep) char *name = name_task_log(task, task_i);
                AUTO_JSON *text = NULL;
                int r;

                if (task_i >= RECENT_TASKS) {
                        if (str_eq(json_get_string(task, "status"), "OK") || n_troubled == TROUBLED_TASKS)
                                continue;
                        n_troubled++;
                }
                if (now < deadline)
                        r = fetch_task_log(j, folder, task, (unsigned) ((deadline - now) / USEC_PER_SEC) + 1, &text,
                                           &why);
                else
                        r = error_set(&why, -ETIMEDOUT, MSG(REPORT_NO_ANSWER, "no answer within %u s"),
                                      folder->report->timeout_s);
                report_add(folder->report, folder->name, name, NULL, text, r < 0 ? why.text : NULL);
        }
}

/* --- the folder of a node */

/* Adds the files that the node collects itself; see local.c. */
static void add_local_files(Job *j, const Folder *folder)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Report *report = folder->report;
        AUTO(freep) char *path = xasprintf("/support-report?timeout=%u", report->timeout_s);
        AUTO_JSON *answer = NULL;
        int r = ask(j, folder->node, path, report->timeout_s + LOCAL_EXTRA_S, &answer, &why);

        if (r < 0)
                report_add(report, folder->name, "{journal-*,kernel.txt,packages.txt,records.json,storage.cfg}", NULL,
                           NULL, why.text);
        JSON_EACH (file, json_get(answer, "files"))
                if (json_get_string(file, "name"))
                        report_add(report, folder->name, json_get_string(file, "name"), json_get_string(file, "about"),
                                   json_get(file, "text"), json_get_string(file, "error"));
        JSON_EACH (warning, json_get(answer, "warnings"))
                strlist_append(&report->warnings, json_object_get_string(warning) ?: "");
}

static int add_node_source(Job *j, size_t i, void *folder, struct storaged_error *err)
{
        if (i < ELEMENTSOF(node_routes))
                (void) add_route(j, folder, &node_routes[i]);
        else if (i == ELEMENTSOF(node_routes))
                add_tasks(j, folder);
        else
                add_local_files(j, folder);
        return job_check_stop(j, err);
}

typedef struct Collection {
        Report *report;
        StrList nodes;
} Collection;

static int add_node(Job *j, size_t i, void *data, struct storaged_error *err)
{
        const size_t n_sources = ELEMENTSOF(node_routes) + 2;
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Collection *all = data;
        AUTO(freep) char *name = xasprintf("nodes/%s", all->nodes.items[i]);
        AUTO_JSON *version = NULL;
        Folder folder = { all->report, name, all->nodes.items[i] };

        /* A node that hangs is reported once, and not for each of its files. */
        if (ask(j, folder.node, version_route.path, all->report->timeout_s, &version, &why) < 0) {
                report_add(all->report, name, "*", NULL, NULL, why.text);
                return job_check_stop(j, err);
        }
        report_add(all->report, name, version_route.file, version_route.about, version, NULL);
        return job_each(j, n_sources, n_sources, add_node_source, &folder, err);
}

static int add_nodes(Job *j, void *data, struct storaged_error *err)
{
        Collection *all = data;

        return job_each(j, all->nodes.n, NODES_AT_ONCE, add_node, all, err);
}

/* --- the folder of the cluster */

static int add_cluster_source(Job *j, size_t i, void *data, struct storaged_error *err)
{
        const Collection *all = data;
        Folder folder = { all->report, "cluster", NULL };

        if (i == ELEMENTSOF(cluster_routes))
                return job_report_add_records(j, all->report, RECORD_IN_CLUSTER, folder.name, err);
        (void) add_route(j, &folder, &cluster_routes[i]);
        return job_check_stop(j, err);
}

static int add_cluster(Job *j, void *data, struct storaged_error *err)
{
        const size_t n_sources = ELEMENTSOF(cluster_routes) + 1;

        return job_each(j, n_sources, n_sources, add_cluster_source, data, err);
}

int job_report_add_cluster(Job *j, Report *report, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        Collection all = { .report = report };
        size_t n_members = 0;
        const Member *members = membership_get_members(c->members, &n_members);
        int r;

        for (size_t i = 0; i < n_members; i++)
                strlist_append(&all.nodes, members[i].name);
        if (n_members == 0)
                strlist_append(&all.nodes, c->node);
        r = job_both(j, add_nodes, add_cluster, &all, err);
        strlist_deinit(&all.nodes);
        return r;
}
