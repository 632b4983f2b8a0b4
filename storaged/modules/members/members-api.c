/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The members of the cluster, their links and votes: what pvecm does. */
#include <errno.h>

#include "api/request.h"
#include "api/route.h"
#include "base/vec.h"
#include "modules/members/command.h"
#include "wire/json-literal.h"

static int run_command(Job *j, const Request *r, const MemberCommand *command, json_object **ret,
                       struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        VEC_EACH (p, &r->params)
                JSON_SET(args, J_STRING(p->name, p->value));
        return job_member_run(j, command, args, r->user, ret, err);
}

/* clang-format off */
#define DEFINE_RUN(name)                                                                                \
        static int run_##name(Job *j, Request *r, json_object **ret, struct storaged_error *err)        \
        {                                                                                               \
                return run_command(j, r, &command_##name, ret, err);                                    \
        }
DEFINE_RUN(create)
DEFINE_RUN(nodes)
DEFINE_RUN(admit)
DEFINE_RUN(set_votes)
DEFINE_RUN(token)
DEFINE_RUN(join)
DEFINE_RUN(fingerprint)
DEFINE_RUN(totem)
DEFINE_RUN(quorum)
DEFINE_RUN(expected)
DEFINE_RUN(reload)
DEFINE_RUN(update_certificates)
DEFINE_RUN(link_list)
DEFINE_RUN(link_add)
DEFINE_RUN(link_set)
DEFINE_RUN(link_remove)
DEFINE_RUN(qdevice_status)
DEFINE_RUN(qdevice_request)
DEFINE_RUN(qdevice_setup)
DEFINE_RUN(qdevice_service)
DEFINE_RUN(qdevice_store)
DEFINE_RUN(link_check)
/* clang-format on */

static void handle_index(Request *r)
{
        request_reply_index(r, "name", (const char *[]) { "nodes", "totem", "join", "qdevice", "apiversion", NULL });
}

static void handle_version(Request *r)
{
        request_reply_take(r, json_object_new_int(JOIN_API_VERSION));
}

static int run_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        if (params_get_bool(&r->params, "dry-run", false))
                return run_command(j, r, &command_remove_dry_run, ret, err);
        if (params_get_bool(&r->params, "sync", true))
                return run_command(j, r, &command_remove, ret, err);
        return run_command(j, r, &command_remove_task, ret, err);
}

static int run_qdevice_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const bool is_dry_run = params_get_bool(&r->params, "dry-run", false);

        return run_command(j, r, is_dry_run ? &command_qdevice_remove_dry_run : &command_qdevice_remove, ret, err);
}

static int run_join_info(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        int n = run_command(j, r, &command_join_info, ret, err);

        if (n == -ENOENT)
                request_fail_status(r, 424, NULL, "%s", err->text);
        return n;
}

#define VOTES_MAX 1000
#define BASE64_MAX (256u << 10)
#define LINK(n) { "link" #n, .description = "Address on link " #n ": ADDRESS[,priority=N]." }
#define NODEID \
        { "nodeid", PARAM_INTEGER, 0, 1, UINT16_MAX, .description = "The node's id; default: the next unused one." }
#define VOTES(min) { "votes", PARAM_INTEGER, 0, min, VOTES_MAX, .description = "The node's votes; default 1." }
#define MEMBER(min_votes) \
        NODEID, VOTES(min_votes), LINK(0), LINK(1), LINK(2), LINK(3), LINK(4), LINK(5), LINK(6), LINK(7)

static const char *const views[] = { "status", "nodes", NULL };
static const char *const qdevice_states[] = { "installed", "connected", "started", "stopped", "removed", NULL };

static const ParamSpec create_params[] = {
        { "clustername", .flags = PARAM_REQUIRED, .max_length = 15,
          .description = "Name of the cluster, at most 15 characters." },
        MEMBER(1),
        { "token-coefficient", PARAM_INTEGER, 0, 0, 100000,
          .description = "Milliseconds that each node beyond two adds to Corosync's timeout; default 125." },
        { 0 },
};

/* The parameters for admitting a node. The route for root@pam omits the first parameter, the token's secret. */
static const ParamSpec admit_params[] = {
        { "secret", .flags = PARAM_REQUIRED, .max_length = 64, .description = "The secret in the token." },
        MEMBER(0),
        { "force", PARAM_BOOLEAN, .description = "Replace an offline node; accept offline members." },
        { "new_node_ip", .description = "Its address, if no link is given." },
        { "apiversion", PARAM_INTEGER, 0, 0, JOIN_API_VERSION + 1, .description = "Its version of the join protocol." },
        { "release", .max_length = 64, .description = "Its release of storaged." },
        { "storages", .max_length = 65536, .description = "The storages that it must keep, with semicolons." },
        { "staged", PARAM_BOOLEAN,
          .description = "Add it without a vote: it takes its votes when it has the cluster's files." },
        { 0 },
};

static const ParamSpec votes_params[] = {
        { "votes", PARAM_INTEGER, PARAM_REQUIRED, 0, VOTES_MAX, .description = "Votes of the node." },
        { 0 },
};

static const ParamSpec remove_params[] = {
        { "force", PARAM_BOOLEAN,
          .description =
                  "Remove it despite active volumes, a quorum device or other lost nodes. Switch those off first." },
        { "sync", PARAM_BOOLEAN, .description = "Answer when it is done (the default), instead of with a task." },
        { "dry-run", PARAM_BOOLEAN, .description = "Only check it, and warn if a failover would end." },
        { 0 },
};

static const ParamSpec qdevice_remove_params[] = {
        { "dry-run", PARAM_BOOLEAN, .description = "Only check it, and warn if a failover would end." },
        { 0 },
};

static const ParamSpec join_info_params[] = {
        { "node", .max_length = 63, .description = "The member to join through; default: this one." },
        { 0 },
};

static const ParamSpec join_params[] = {
        { "token", .description = "A join token. It replaces hostname, port, fingerprint and password." },
        { "hostname", .description = "Name or address of a member; not needed with a token." },
        { "port", PARAM_INTEGER, 0, 1, UINT16_MAX, .description = "HTTPS port of the member; default 8006." },
        { "fingerprint", .max_length = 95, .description = "SHA-256 fingerprint of the member's certificate." },
        { "password", .max_length = 128, .description = "Password of root@pam there." },
        MEMBER(0),
        { "force", PARAM_BOOLEAN,
          .description = "Join although this node has guests or a cluster configuration, or members are offline; "
                         "replace a reinstalled node." },
        { "timeout", PARAM_INTEGER, 0, 1, 3600,
          .description = "Seconds to wait for the cluster in each step; default 120." },
        { 0 },
};

static const ParamSpec fingerprint_params[] = {
        { "hostname", .flags = PARAM_REQUIRED, .description = "Name or address of a member." },
        { "port", PARAM_INTEGER, 0, 1, UINT16_MAX, .description = "HTTPS port of the member; default 8006." },
        { 0 },
};

static const ParamSpec quorum_params[] = {
        { "view", PARAM_ENUM, PARAM_REQUIRED, .values = views, .description = "Which command." },
        { 0 },
};

static const ParamSpec expected_params[] = {
        { "expected", PARAM_INTEGER, PARAM_REQUIRED, 1, INT32_MAX, .description = "Expected votes." },
        { "force", PARAM_BOOLEAN, .description = "Do it despite HA resources. Switch the missing nodes off first." },
        { 0 },
};

static const ParamSpec certificate_params[] = {
        { "force", PARAM_BOOLEAN, .description = "Replace this node's key and certificate." },
        { 0 },
};

static const ParamSpec link_params[] = {
        { "addresses", .flags = PARAM_LIST, .description = "NODE=ADDRESS for each node." },
        { "priority", PARAM_INTEGER, 0, 0, 255,
          .description = "0 to 255; the working link with the highest one is used." },
        { 0 },
};

static const ParamSpec link_check_params[] = {
        { "address", .description = "An address that this node must have." },
        { "links", .max_length = 15, .description = "Each node must be connected on one of these links." },
        { "no-dlm", PARAM_BOOLEAN, .description = "DLM must not be running." },
        { 0 },
};

static const ParamSpec qdevice_request_params[] = {
        { "force", PARAM_BOOLEAN, .description = "Replace a device; accept an odd number of nodes." },
        { 0 },
};

static const ParamSpec qdevice_params[] = {
        { "address", .flags = PARAM_REQUIRED, .description = "Address of the machine that runs corosync-qnetd." },
        { "ca", .flags = PARAM_REQUIRED, .max_length = BASE64_MAX,
          .description = "Certificate of the server's authority, in Base64." },
        { "certificate", .flags = PARAM_REQUIRED, .max_length = BASE64_MAX,
          .description = "The signed certificate, in Base64." },
        { "force", PARAM_BOOLEAN, .description = "Replace a device; accept an odd number of nodes." },
        { 0 },
};

static const ParamSpec qdevice_service_params[] = {
        { "state", PARAM_ENUM, PARAM_REQUIRED, .values = qdevice_states,
          .description = "installed and connected only check; removed deletes its certificates." },
        { 0 },
};

static const ParamSpec qdevice_store_params[] = {
        { "certificates", .flags = PARAM_REQUIRED, .max_length = BASE64_MAX, .description = "cert9.db in Base64." },
        { "keys", .flags = PARAM_REQUIRED, .max_length = BASE64_MAX, .description = "key4.db in Base64." },
        { 0 },
};

const Route member_routes[] = {
        { "GET", "/cluster/config", .permission = PERMIT("/", PRIV_SYS_AUDIT), .description = "Index of this path.",
          .handler = handle_index },
        { "POST", "/cluster/config", create_params, .permission = PERMIT_ROOT,
          .description = "Create a cluster with this node as its first member.",
          .job = { "clustercreate", "{clustername}", run_create } },
        { "GET", "/cluster/config/apiversion", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Version of the join protocol.", .handler = handle_version },
        { "GET", "/cluster/config/nodes", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The nodes in corosync.conf.", .job = { "nodes", "", run_nodes } },
        { "POST", "/cluster/config/nodes/{member}", admit_params + 1, .permission = PERMIT_ROOT,
          .description = "Add a node to corosync.conf. A joining node calls this.",
          .job = { "addnode", "{member}", run_admit } },
        { "POST", "/cluster/config/admit/{member}", admit_params, .permission = PERMIT_PUBLIC,
          .description = "Add a node that has a join token to corosync.conf.",
          .job = { "addnode", "{member}", run_admit } },
        { "PUT", "/cluster/config/nodes/{member}", votes_params, .permission = PERMIT_ROOT,
          .description = "Change the votes of a node.", .job = { "clustervotes", "{member}", run_set_votes } },
        { "DELETE", "/cluster/config/nodes/{member}", remove_params, .permission = PERMIT_ROOT,
          .description = "Remove a node, and renew the cluster's keys.",
          .job = { "clusterdelnode", "{member}", run_remove } },
        { "POST", "/cluster/config/token", .permission = PERMIT_ROOT,
          .description = "Make a token with which one node can join within 15 minutes.",
          .job = { "token", "", run_token } },
        { "GET", "/cluster/config/join", join_info_params, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "What a node needs to know to join. Status 424 without a cluster.",
          .job = { "joininfo", "", run_join_info } },
        { "POST", "/cluster/config/join", join_params, .permission = PERMIT_ROOT,
          .description = "Join a cluster with this node, by a token or by password.",
          .job = { "clusterjoin", "", run_join } },
        { "GET", "/cluster/config/fingerprint", fingerprint_params, .permission = PERMIT_ROOT,
          .description = "Fingerprint of the certificate that another node presents.",
          .job = { "fingerprint", "", run_fingerprint } },
        { "GET", "/cluster/config/totem", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The totem section of corosync.conf.", .job = { "totem", "", run_totem } },
        { "GET", "/cluster/config/quorum", quorum_params, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The output of pvecm status or pvecm nodes.", .job = { "quorum", "", run_quorum } },
        { "PUT", "/cluster/config/quorum", expected_params, .permission = PERMIT_ROOT,
          .description = "Set the expected votes until more nodes join.", .job = { "expected", "", run_expected } },
        { "POST", "/cluster/config/reload", .permission = PERMIT_ROOT,
          .description = "Check corosync.conf, raise its version, and wait until all online nodes use it.",
          .job = { "clusterreload", "", run_reload } },
        { "POST", "/cluster/config/certificates", certificate_params, .permission = PERMIT_ROOT,
          .description = "Create this node's missing certificates and directories.",
          .job = { "updatecerts", "", run_update_certificates } },
        { "GET", "/cluster/config/links", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Corosync's links to each node, as this node sees them.",
          .job = { "links", "", run_link_list } },
        { "POST", "/cluster/config/links/{link}", link_params, .permission = PERMIT_ROOT, .description = "Add a link.",
          .job = { "linkadd", "{link}", run_link_add } },
        { "PUT", "/cluster/config/links/{link}", link_params, .permission = PERMIT_ROOT,
          .description = "Change the addresses or the priority of a link.",
          .job = { "linkset", "{link}", run_link_set } },
        { "DELETE", "/cluster/config/links/{link}", .permission = PERMIT_ROOT, .description = "Remove a link.",
          .job = { "linkremove", "{link}", run_link_remove } },
        { "GET", "/cluster/config/qdevice", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "State of the quorum device; empty without one.",
          .job = { "qdevice", "", run_qdevice_status } },
        { "POST", "/cluster/config/qdevice/request", qdevice_request_params, .permission = PERMIT_ROOT,
          .description = "Make a certificate request for the quorum device's server to sign.",
          .job = { "qdevice", "", run_qdevice_request } },
        { "POST", "/cluster/config/qdevice", qdevice_params, .permission = PERMIT_ROOT,
          .description = "Set up the quorum device with the signed certificate.",
          .job = { "qdevicesetup", "", run_qdevice_setup } },
        { "DELETE", "/cluster/config/qdevice", qdevice_remove_params, .permission = PERMIT_ROOT,
          .description = "Remove the quorum device.", .job = { "qdeviceremove", "", run_qdevice_remove } },
        { "POST", "/nodes/{node}/corosync/qdevice", qdevice_service_params, .permission = PERMIT_NODES,
          .description = "Start, stop or check this node's client of the quorum device.",
          .job = { "qdevice", "", run_qdevice_service } },
        { "POST", "/nodes/{node}/corosync/qdevice-store", qdevice_store_params, .permission = PERMIT_NODES,
          .description = "Install the certificates for the quorum device.",
          .job = { "qdevice", "", run_qdevice_store } },
        { "POST", "/nodes/{node}/corosync/link-check", link_check_params, .permission = PERMIT_NODES,
          .description = "Check this node's side of a link.", .job = { "linkcheck", "", run_link_check } },
        { 0 },
};
