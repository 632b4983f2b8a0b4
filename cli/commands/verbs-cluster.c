/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tasks, the cluster, and diagnosis. */
#include "cli/run.h"
#include "cli/commands/run-tasks.h"
#include "cli/commands/show-cluster.h"
#include "cli/show.h"
#include "cli/verbs.h"

#define P_FULL(text_) { .name = "full", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = (text_) }

static const Param doctor_params[] = {
        { .name = "all",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Check all nodes, and compare their clocks, versions and storages." },
        P_FULL("On a terminal: list all checks, not only the problems."),
        { .name = "human", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Print as on a terminal." },
        P_NODE_END,
};

static const Param check_params[] = {
        { .name = "file",
          .flags = POS | PARAM_OPTIONAL | PARAM_LOCAL,
          .complete = "file",
          .text = "File to check, or - for standard input; default: the cluster's storage.cfg." },
        P_END,
};

static const Param tasks_params[] = {
        { .name = "errors", .type = PARAM_BOOLEAN, .text = "Only failed tasks." },
        P_FULL("On a terminal: show the UPIDs, and shorten nothing."),
        { .name = "limit", .type = PARAM_INTEGER, .text = "Maximum number of tasks." },
        { .name = "since", .type = PARAM_INTEGER, .text = "Started at or after this Unix time." },
        { .name = "source",
          .hint = "active | all | archive",
          .complete = "active all archive",
          .text = "Running, all or finished tasks; default all." },
        { .name = "start", .type = PARAM_INTEGER, .text = "Number of tasks to skip." },
        { .name = "typefilter", .text = "Only tasks of this type." },
        { .name = "until", .type = PARAM_INTEGER, .text = "Started at or before this Unix time." },
        { .name = "userfilter", .text = "Only tasks of users whose name contains this." },
        { .name = "vmid", .type = PARAM_INTEGER, .text = "Only tasks of this guest." },
        P_NODE_END,
};

#define P_UPID { .name = "upid", .flags = POS, .complete = "task", .text = "The UPID, or the short id from task list." }

static const Param task_params[] = { P_UPID, P_NODE_END };

static const Param task_log_params[] = {
        P_UPID,
        { .name = "limit", .type = PARAM_INTEGER, .text = "Maximum number of lines." },
        { .name = "start", .type = PARAM_INTEGER, .text = "Number of lines to skip." },
        P_NODE_END,
};

static const Param limit_params[] = {
        P_UPID,
        { .name = "bwlimit", .type = PARAM_KIB, .flags = POS, .text = "Limit in KiB/s, or as 100M; 0: none." },
        P_NODE_END,
};

/* In the form that `option set` takes. */
static void show_options(Cli *c, json_object *data)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        char buf[OUTPUT_CELL_SIZE];

        (void) c;
        strbuf_adds(&b, "");
        if (!json_object_is_type(data, json_type_object))
                return;
        json_object_object_foreach (data, key, value) {
                const char *separator = "";

                strbuf_addf(&b, "%s: ", key);
                if (!json_object_is_type(value, json_type_object)) {
                        strbuf_addf(&b, "%s\n", output_scalar(value, buf));
                        continue;
                }
                json_object_object_foreach (value, name, part) {
                        strbuf_addf(&b, "%s%s=%s", separator, name, output_scalar(part, buf));
                        separator = ",";
                }
                strbuf_addc(&b, '\n');
        }
        if (strbuf_error(&b) >= 0)
                output_text(stdout, b.data);
}

static const Param option_params[] = {
        { .name = "ha",
          .complete = "shutdown_policy=conditional shutdown_policy=freeze shutdown_policy=failover "
                      "shutdown_policy=migrate",
          .text = "What happens to the HA guests of a node that shuts down, as shutdown_policy=migrate." },
        { .name = "migration", .text = "How guests migrate: secure or insecure, and optionally ,network=CIDR." },
        { .name = "bwlimit", .text = "Limits in KiB/s, as default=204800,migration=102400." },
        { .name = "max_workers", .type = PARAM_INTEGER, .text = "Guests that migrate-all moves at a time." },
        { .name = "delete", .type = PARAM_LIST, .text = "Options to delete." },
        P_END,
};

const Verb cluster_verbs[] = {
        { .name = "option list",
          .text = "List the options of the cluster, from datacenter.cfg.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/options",
          .show = show_options },
        { .name = "option set",
          .text = "Set the options of migration and high availability.",
          .params = option_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/options" },
        { .name = "config check",
          .text = "Check a storage.cfg. The exit code is 0 if it is correct, 1 if there are warnings (storaged ignores "
                  "what it can't use), and 2 if it can't be read.",
          .params = check_params,
          .flags = VERB_OFFLINE | VERB_DATA,
          .method = "POST",
          .path = NODE "/config/check",
          .run = run_config_check },
        { .name = "task list",
          .text = "List tasks.",
          .params = tasks_params,
          .method = "GET",
          .path = NODE "/tasks",
          .show = show_tasks,
          .run = run_tasks,
          .empty = "No tasks were found." },
        { .name = "task log",
          .text = "Show the log of a task.",
          .params = task_log_params,
          .method = "GET",
          .path = NODE "/tasks/{upid}/log",
          .show = show_task_log,
          .run = run_on_task },
        { .name = "task show",
          .text = "Show the state of a task.",
          .params = task_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/tasks/{upid}/status",
          .show = show_object,
          .run = run_on_task },
        { .name = "task stop",
          .text = "Stop a task.",
          .params = task_params,
          .method = "DELETE",
          .path = NODE "/tasks/{upid}",
          .run = run_on_task },
        { .name = "task limit",
          .text = "Change the bandwidth limit of a running task.",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = NODE "/tasks/{upid}",
          .run = run_on_task },
        { .name = "cluster lock list",
          .text = "List cluster locks and who waits for them.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/locks",
          .show = show_locks,
          .empty = "No cluster lock is held." },
        { .name = "node list",
          .text = "List the nodes with their state, processors and memory.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/resources?type=node",
          .show = show_nodes },
        { .name = "cluster status",
          .text = "Show quorum, nodes and storages. Storages are listed as each node sees them.",
          .params = no_params,
          .method = "GET",
          .path = "/cluster/status",
          .show = show_cluster,
          .run = run_cluster_status },
        { .name = "cluster upgrade-check",
          .text = "Check whether this node may be upgraded now. The exit code is 1 if a node is not ready, or if a "
                  "task or a migration is under way.",
          .params = no_params,
          .method = "GET",
          .path = "/cluster/upgrade-check",
          .show = show_upgrade_check,
          .run = run_doctor },
        { .name = "doctor",
          .text = "Find problems and say what to do about them. The exit code is 1 if there are any.",
          .params = doctor_params,
          .method = "GET",
          .path = NODE "/doctor",
          .show = show_doctor,
          .run = run_doctor },
        { .name = "schema",
          .text = "List all calls of the API and all storage types.",
          .params = no_params,
          .flags = VERB_OFFLINE,
          .method = "GET",
          .path = "/schema",
          .show = show_schema },
        { 0 },
};
