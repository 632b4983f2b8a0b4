/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster's members. Each command has two names: one in pvecm, and one below `pvesm cluster`. */
#include "cli/commands/run-members.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json.h"

#define CONFIG "/cluster/config"

static void print_lines(FILE *f, const char *text)
{
        AUTO(freep) char *copy = strdup(text ? text : "");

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

#define P_LINK(n) { .name = "link" #n, .hint = "ADDRESS[,priority=N]", .text = "The node's address on link " #n "." }
#define P_ID { .name = "nodeid", .type = PARAM_INTEGER, .text = "The node's id; default: the next unused one." }
#define P_VOTES { .name = "votes", .type = PARAM_INTEGER, .text = "The node's votes; default 1." }
#define P_MEMBER P_LINK(0), P_LINK(1), P_LINK(2), P_LINK(3), P_LINK(4), P_LINK(5), P_LINK(6), P_LINK(7), P_ID, P_VOTES
#define P_LINK_NUMBER { .name = "link", .type = PARAM_INTEGER, .flags = POS, .text = "Number of the link, 0 to 7." }

static const Param create_params[] = {
        { .name = "clustername", .flags = POS, .text = "Name of the cluster, at most 15 characters." },
        P_MEMBER,
        { .name = "token-coefficient",
          .type = PARAM_INTEGER,
          .text = "Milliseconds that each node beyond two adds to Corosync's timeout; default 125." },
        P_END,
};

static const Param join_params[] = {
        { .name = "hostname",
          .flags = POS | PARAM_OPTIONAL,
          .text = "Name or address of a member; not needed with a token." },
        { .name = "token",
          .type = PARAM_SECRET,
          .hint = "token",
          .text = "What `pvecm token` printed on a member. Without a value it is asked for." },
        { .name = "fingerprint", .text = "SHA-256 fingerprint of the member's certificate." },
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .text = "Join although this node has guests or a cluster configuration, or members are offline; replace a "
                  "reinstalled node." },
        P_MEMBER,
        { .name = "port", .type = PARAM_INTEGER, .text = "HTTPS port of the member; default 8006." },
        { .name = "timeout",
          .type = PARAM_INTEGER,
          .text = "Seconds to wait for the cluster in each step; default 120." },
        { .name = "use_ssh",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Fetch a token from the member with ssh." },
        P_END,
};

static const Param addnode_params[] = {
        { .name = "member", .flags = POS, .complete = "node", .text = "Name of the node." },
        { .name = "apiversion", .type = PARAM_INTEGER, .text = "Version of the join protocol." },
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Replace an offline node of that name." },
        P_MEMBER,
        { .name = "new_node_ip", .text = "Its address, if no link is given." },
        P_END,
};

static const Param leave_params[] = {
        { .name = "member", .flags = POS, .complete = "node", .text = "Name of the node, or its address on a link." },
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .text = "Remove it despite active volumes, a quorum device or other lost nodes. Switch those off first." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only check it, and warn if a failover would end." },
        P_END,
};

static const Param qdevice_remove_params[] = {
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only check it, and warn if a failover would end." },
        P_END,
};

static const Param votes_params[] = {
        { .name = "member", .flags = POS, .complete = "node", .text = "Name of the node." },
        { .name = "votes", .type = PARAM_INTEGER, .flags = POS, .text = "Its votes." },
        P_END,
};

static const Param expected_params[] = {
        { .name = "expected", .type = PARAM_INTEGER, .flags = POS, .text = "Expected votes." },
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Do it despite HA resources." },
        P_END,
};

static const Param updatecerts_params[] = {
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Replace this node's key and certificate." },
        { .name = "silent", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Print nothing, and ignore errors." },
        { .name = "unmerge-known-hosts",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Ignored: the nodes do not use SSH." },
        P_END,
};

static const Param qdevice_params[] = {
        { .name = "address", .flags = POS, .text = "Address of the machine that runs corosync-qnetd." },
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Replace a device; accept an odd number of nodes." },
        { .name = "network", .flags = PARAM_LOCAL, .text = "Ignored, as in Proxmox VE." },
        P_END,
};

static const Param link_params[] = {
        P_LINK_NUMBER,
        { .name = "addresses",
          .type = PARAM_LIST,
          .hint = "NODE=ADDRESS,...",
          .text = "The nodes' addresses on this link." },
        { .name = "priority",
          .type = PARAM_INTEGER,
          .text = "0 to 255; the working link with the highest one is used." },
        P_END,
};

static const Param link_remove_params[] = {
        P_LINK_NUMBER,
        P_END,
};

static const Param keygen_params[] = {
        { .name = "filename", .flags = POS, .complete = "file", .text = "A new file." },
        P_END,
};

#define COMMANDS(ROW)                                                                                                  \
        ROW("create", "create", "Create a cluster on this node. The files in /etc/pve are kept.", create_params,       \
            .method = "POST", .path = CONFIG, .run = run_task)                                                         \
        ROW("token", "token", "Print a token with which one node can join. It is valid for 15 minutes.", no_params,    \
            .method = "POST", .path = CONFIG "/token", .show = show_token)                                             \
        ROW("add", "join",                                                                                             \
            "Join a cluster with this node. Its /etc/pve is replaced. Without a token, root's password on the member " \
            "is asked for.",                                                                                           \
            join_params, .method = "POST", .path = CONFIG "/join", .run = run_join)                                    \
        ROW("delnode", "node remove",                                                                                  \
            "Remove another node and renew the cluster's keys. The node keeps its access to shared storage: "          \
            "reinstall it before you use it again.",                                                                   \
            leave_params, .method = "DELETE", .path = CONFIG "/nodes/{member}", .run = run_leave)                      \
        ROW("nodes", "node list", "List the nodes that are online.", no_params, .method = "GET",                       \
            .path = CONFIG "/quorum", .show = show_quorum, .run = run_nodes)                                           \
        ROW("votes", "node set", "Change the votes of a node.", votes_params, .method = "PUT",                         \
            .path = CONFIG "/nodes/{member}", .run = run_task)                                                         \
        ROW("status", "quorum",                                                                                        \
            "Show the votes and the quorum. Without quorum, it says what to do and the exit code is 2.", no_params,    \
            .method = "GET", .path = CONFIG "/quorum", .show = show_quorum, .run = run_quorum)                         \
        ROW("expected", "expected",                                                                                    \
            "Lower the expected votes to regain quorum. Use it only if the missing nodes are switched off.",           \
            expected_params, .method = "PUT", .path = CONFIG "/quorum")                                                \
        ROW("reload", "reload", "Check corosync.conf and reload it on all nodes.", no_params, .method = "POST",        \
            .path = CONFIG "/reload", .run = run_task)                                                                 \
        ROW("updatecerts", "updatecerts", "Create this node's missing certificates.", updatecerts_params,              \
            .method = "POST", .path = CONFIG "/certificates", .run = run_updatecerts)                                  \
        ROW("link list", "link list", "List the links as this node sees them.", no_params, .method = "GET",            \
            .path = CONFIG "/links", .show = show_links)                                                               \
        ROW("link add", "link add", "Add a link. Every node needs an address on it.", link_params, .method = "POST",   \
            .path = CONFIG "/links/{link}", .run = run_task)                                                           \
        ROW("link set", "link set", "Change a link. New addresses need another working link.", link_params,            \
            .method = "PUT", .path = CONFIG "/links/{link}", .run = run_task)                                          \
        ROW("link remove", "link remove", "Remove a link. Another one must connect all nodes.", link_remove_params,    \
            .method = "DELETE", .path = CONFIG "/links/{link}", .run = run_task)                                       \
        ROW("qdevice setup", "qdevice add", "Add a quorum device. Logs in to its server once, with ssh as root.",      \
            qdevice_params, .method = "POST", .path = CONFIG "/qdevice", .run = run_qdevice_setup)                     \
        ROW("qdevice remove", "qdevice remove", "Remove the quorum device.", qdevice_remove_params,                    \
            .method = "DELETE", .path = CONFIG "/qdevice", .run = run_removal)                                         \
        ROW("apiver", "apiver", "Print the version of the join protocol.", no_params, .method = "GET",                 \
            .path = CONFIG "/apiversion", .show = show_number)

#define IN_PVESM(pvecm, pvesm, ...) { "cluster " pvesm, __VA_ARGS__, .flags = VERB_EXACT },
#define IN_PVECM(pvecm, pvesm, ...) { pvecm, __VA_ARGS__ },

const Verb member_verbs[] = { COMMANDS(IN_PVESM){ 0 } };

const Verb pvecm_member_verbs[] = { COMMANDS(IN_PVECM){ 0 } };

const Verb pvecm_only_verbs[] = {
        { "addnode", "Only add a node to corosync.conf. To join, run `pvecm add` on the new node instead.",
          addnode_params, .method = "POST", .path = CONFIG "/nodes/{member}" },
        { "keygen", "Write a new key for Corosync to a file.", keygen_params, .run = run_keygen },
        { 0 },
};
