/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tasks, the cluster, and diagnosis. */
#include "cli/run.h"
#include "cli/commands/run-tasks.h"
#include "cli/commands/show-cluster.h"
#include "cli/show.h"
#include "cli/verbs.h"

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

#define P_UPID { .name = "upid", .text = "The UPID, or the short id from task list." }

static const Param config_check_params[] = {
        { .name = "file",
          .flags = PARAM_LOCAL,
          .complete = "file",
          .text = "File to check, or - for standard input; default: the cluster's storage.cfg." },
        P_END,
};

static const Param task_list_params[] = {
        { .name = "full",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "On a terminal: show the UPIDs, and shorten nothing." },
        { .name = "source", .text = "Running, all or finished tasks; default all." },
        P_END,
};

static const Param upid_params[] = { P_UPID, P_END };

static const Param task_limit_params[] = {
        P_UPID,
        P_BWLIMIT,
        P_END,
};

static const Param doctor_params[] = {
        { .name = "all",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Check all nodes, and compare their clocks, versions and storages." },
        { .name = "full",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "On a terminal: list all checks, not only the problems." },
        { .name = "human", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Print as on a terminal." },
        P_END,
};

static const Verb cluster_verbs[] = {
        { .name = "option list",
          .text = "List the options of the cluster, from datacenter.cfg.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/options",
          .show = show_options,
          .subject = SUBJECT_GENERAL },
        { .name = "option set",
          .text = "Set options of the cluster, in datacenter.cfg.",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/options" },
        { .name = "daemon show",
          .text = "Show the stored options of a node's daemon.",
          .flags = VERB_EXACT | VERB_OFFLINE,
          .method = "GET",
          .path = NODE "/daemon-options",
          .show = show_options,
          .subject = SUBJECT_GENERAL },
        { .name = "daemon set",
          .text = "Store options of a node's daemon. They apply after `systemctl restart storaged`.",
          .flags = VERB_EXACT | VERB_OFFLINE,
          .method = "PUT",
          .path = NODE "/daemon-options" },
        { .name = "config check",
          .text = "Check a storage.cfg. The exit code is 0 if it is correct, 1 if there are warnings (storaged ignores "
                  "what it can't use), and 2 if it can't be read.",
          .arguments = "[file]",
          .omits = "text, node",
          .params = config_check_params,
          .flags = VERB_OFFLINE | VERB_DATA,
          .method = "POST",
          .path = NODE "/config/check",
          .run = run_config_check,
          .subject = SUBJECT_GENERAL },
        { .name = "task list",
          .text = "List tasks.",
          .omits = "statusfilter",
          .params = task_list_params,
          .method = "GET",
          .path = NODE "/tasks",
          .show = show_tasks,
          .run = run_tasks,
          .empty = "No tasks were found.",
          .group_text = "List, follow and stop tasks" },
        { .name = "task log",
          .text = "Show the log of a task.",
          .arguments = "upid",
          .omits = "download",
          .params = upid_params,
          .method = "GET",
          .path = NODE "/tasks/{upid}/log",
          .show = show_task_log,
          .run = run_on_task },
        { .name = "task show",
          .text = "Show the state of a task.",
          .arguments = "upid",
          .omits = "wait, seen",
          .params = upid_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/tasks/{upid}/status",
          .show = show_object,
          .run = run_on_task },
        { .name = "task stop",
          .text = "Stop a task.",
          .arguments = "upid",
          .params = upid_params,
          .method = "DELETE",
          .path = NODE "/tasks/{upid}",
          .run = run_on_task },
        { .name = "task limit",
          .text = "Change the bandwidth limit of a running task.",
          .arguments = "upid bwlimit",
          .params = task_limit_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = NODE "/tasks/{upid}",
          .run = run_on_task },
        { .name = "cluster lock list",
          .text = "List cluster locks and who waits for them.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/locks",
          .show = show_locks,
          .empty = "No cluster lock is held." },
        { .name = "node list",
          .text = "List the nodes with their state, processors and memory.",
          .omits = "type",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/resources?type=node",
          .show = show_nodes,
          .subject = SUBJECT_NODES },
        { .name = "node check",
          .text = "Show whether each node answers, is fenced or is being separated, with its problems.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/node-states",
          .show = show_node_states },
        { .name = "cluster status",
          .text = "Show quorum, nodes and storages. Storages are listed as each node sees them.",
          .method = "GET",
          .path = "/cluster/status",
          .show = show_cluster,
          .run = run_cluster_status,
          .group_text = "Create or join a cluster; manage its nodes, links and quorum" },
        { .name = "cluster upgrade-check",
          .text = "Check whether this node may be upgraded now. The exit code is 1 if a node is not ready, or if a "
                  "task or a migration is under way.",
          .method = "GET",
          .path = "/cluster/upgrade-check",
          .show = show_upgrade_check,
          .run = run_doctor },
        { .name = "doctor",
          .text = "Find problems and say what to do about them. The exit code is 1 if there are any.",
          .omits = "affects, shared",
          .params = doctor_params,
          .method = "GET",
          .path = NODE "/doctor",
          .show = show_doctor,
          .run = run_doctor,
          .subject = SUBJECT_MONITORING },
        { .name = "schema",
          .text = "List all calls of the API and all storage types.",
          .flags = VERB_OFFLINE,
          .method = "GET",
          .path = "/schema",
          .show = show_schema,
          .subject = SUBJECT_GENERAL },
        { 0 },
};

const CommandTable cluster_commands[] = { { PROGRAM_PVESM, cluster_verbs }, { 0 } };
