/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster's members. Each command has two names: one in pvecm, and one below `pvesm cluster`. */
#include "base/alloc.h"
#include "cli/commands/run-members.h"
#include "cli/commands/run-setup.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json.h"

#define CONFIG "/cluster/config"

static void print_lines(FILE *f, const char *text)
{
        AUTO(freep) char *copy = xstrdup(text ? text : "");

        for (char *rest = copy; rest && *rest;) {
                output_text(f, strsep(&rest, "\n"));
                (void) fputc('\n', f);
        }
        (void) fflush(f);
}

static void show_token(Cli *c, json_object *data)
{
        (void) c;
        print_lines(stdout, json_get_string(data, "token"));
}

static void show_number(Cli *c, json_object *data)
{
        (void) c;
        printf("%d\n", json_object_get_int(data));
}

static void show_quorum(Cli *c, json_object *data)
{
        (void) c;
        print_lines(stdout, json_get_string(data, "text"));
        print_lines(stderr, json_get_string(data, "advice"));
}

static void show_links(Cli *c, json_object *rows)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) c;
        strbuf_addf(&b, "Link Priority %-12s %-15s Address\n", "State", "Node");
        for (size_t i = 0; json_object_is_type(rows, json_type_array) && i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                strbuf_addf(&b, "%4d %8d %-12s %-15s %s\n", (int) json_get_int(row, "link", 0),
                            (int) json_get_int(row, "priority", 0),
                            json_get_bool(row, "connected", false) ? "connected" : "disconnected",
                            json_get_string(row, "node") ?: "", json_get_string(row, "address") ?: "");
        }
        print_lines(stdout, b.data);
}

static const Param cluster_join_params[] = {
        { .name = "token",
          .type = PARAM_SECRET,
          .hint = "token",
          .text = "What `pvecm token` printed on a member. Without a value it is asked for." },
        { .name = "use_ssh",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Fetch a token from the member with ssh." },
        P_REPORT,
        P_END,
};

static const Param cluster_node_remove_params[] = {
        { .name = "member", .text = "Name of the node, or its address on a link." },
        P_END,
};

static const Param cluster_updatecerts_params[] = {
        { .name = "silent", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Print nothing, and ignore errors." },
        { .name = "unmerge-known-hosts",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Ignored: the nodes do not use SSH." },
        P_END,
};

static const Param cluster_qdevice_add_params[] = {
        { .name = "network", .flags = PARAM_LOCAL, .text = "Ignored, as in Proxmox VE." },
        P_END,
};

static const Param keygen_params[] = {
        { .name = "filename", .complete = "file", .text = "A new file." },
        P_END,
};

#define COMMANDS(ROW)                                                                                                  \
        ROW("create", "create", "Create a cluster on this node. The files in /etc/pve are kept.",                      \
            .arguments = "clustername", .method = "POST", .path = CONFIG, .run = run_task)                             \
        ROW("token", "token", "Print a token with which one node can join. It is valid for 15 minutes.",               \
            .method = "POST", .path = CONFIG "/token", .show = show_token)                                             \
        ROW("add", "join",                                                                                             \
            "Join a cluster with this node. Its /etc/pve is replaced. Without a token, root's password on the member " \
            "is asked for.",                                                                                           \
            .arguments = "[hostname]", .omits = "password", .params = cluster_join_params, .method = "POST",           \
            .path = CONFIG "/join", .run = run_join)                                                                   \
        ROW("delnode", "node remove",                                                                                  \
            "Remove another node and renew the cluster's keys. The node keeps its access to shared storage: "          \
            "reinstall it before you use it again.",                                                                   \
            .arguments = "member", .params = cluster_node_remove_params, .method = "DELETE",                           \
            .path = CONFIG "/nodes/{member}", .run = run_leave)                                                        \
        ROW("nodes", "node list", "List the nodes that are online.", .omits = "view", .method = "GET",                 \
            .path = CONFIG "/quorum", .show = show_quorum, .run = run_nodes)                                           \
        ROW("votes", "node set", "Change the votes of a node.", .arguments = "member votes", .method = "PUT",          \
            .path = CONFIG "/nodes/{member}", .run = run_task)                                                         \
        ROW("status", "quorum",                                                                                        \
            "Show the votes and the quorum. Without quorum, it says what to do and the exit code is 2.",               \
            .omits = "view", .method = "GET", .path = CONFIG "/quorum", .show = show_quorum, .run = run_quorum)        \
        ROW("expected", "expected",                                                                                    \
            "Lower the expected votes to regain quorum. Use it only if the missing nodes are switched off.",           \
            .arguments = "expected", .method = "PUT", .path = CONFIG "/quorum")                                        \
        ROW("reload", "reload", "Check corosync.conf and reload it on all nodes.", .method = "POST",                   \
            .path = CONFIG "/reload", .run = run_task)                                                                 \
        ROW("updatecerts", "updatecerts", "Create this node's missing certificates.",                                  \
            .params = cluster_updatecerts_params, .method = "POST", .path = CONFIG "/certificates",                    \
            .run = run_updatecerts)                                                                                    \
        ROW("link list", "link list", "List the links as this node sees them.", .method = "GET",                       \
            .path = CONFIG "/links", .show = show_links)                                                               \
        ROW("link add", "link add", "Add a link. Every node needs an address on it.", .arguments = "link",             \
            .method = "POST", .path = CONFIG "/links/{link}", .run = run_task)                                         \
        ROW("link set", "link set", "Change a link. New addresses need another working link.", .arguments = "link",    \
            .method = "PUT", .path = CONFIG "/links/{link}", .run = run_task)                                          \
        ROW("link remove", "link remove", "Remove a link. Another one must connect all nodes.", .arguments = "link",   \
            .method = "DELETE", .path = CONFIG "/links/{link}", .run = run_task)                                       \
        ROW("qdevice setup", "qdevice add", "Add a quorum device. Logs in to its server once, with ssh as root.",      \
            .arguments = "address", .omits = "ca, certificate", .params = cluster_qdevice_add_params,                  \
            .method = "POST", .path = CONFIG "/qdevice", .run = run_qdevice_setup)                                     \
        ROW("qdevice remove", "qdevice remove", "Remove the quorum device.", .method = "DELETE",                       \
            .path = CONFIG "/qdevice", .run = run_removal)                                                             \
        ROW("apiver", "apiver", "Print the version of the join protocol.", .method = "GET",                            \
            .path = CONFIG "/apiversion", .show = show_number)

#define IN_PVESM(pvecm, pvesm, ...) { "cluster " pvesm, __VA_ARGS__, .flags = VERB_EXACT },
#define IN_PVECM(pvecm, pvesm, ...) { pvecm, __VA_ARGS__ },

static const Verb member_verbs[] = { COMMANDS(IN_PVESM){ 0 } };

static const Verb pvecm_member_verbs[] = { COMMANDS(IN_PVECM){ 0 } };

static const Verb pvecm_only_verbs[] = {
        { .name = "addnode",
          .text = "Only add a node to corosync.conf. To join, run `pvecm add` on the new node instead.",
          .arguments = "member",
          .omits = "release, storages, staged",
          .method = "POST",
          .path = CONFIG "/nodes/{member}" },
        { .name = "keygen",
          .text = "Write a new key for Corosync to a file.",
          .arguments = "filename",
          .params = keygen_params,
          .run = run_keygen },
        { 0 },
};

const CommandTable members_commands[] = {
        { PROGRAM_PVESM, member_verbs },
        { PROGRAM_PVECM, pvecm_member_verbs },
        { PROGRAM_PVECM, pvecm_only_verbs },
        { 0 },
};
