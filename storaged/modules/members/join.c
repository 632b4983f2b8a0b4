/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `pvecm add` on the new node: checks the node, asks a member to admit it, and joins the cluster with the
 * configuration and key from the member's answer.
 */
#include <errno.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "cluster/pinned-call.h"
#include "core/job/thread.h"
#include "core/nodes/releases.h"
#include "modules/members/address.h"
#include "modules/members/bootstrap.h"
#include "modules/members/command.h"
#include "modules/members/files.h"
#include "modules/members/storages.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/protocol/join.h"

#define DEFAULT_PORT "8006"

static int check_host(json_object *args, struct storaged_error *err)
{
        const char *host = json_get_string(args, "hostname");

        if (host && !coroconf_is_address(host))
                return error_set_param(
                        err, -EINVAL, "hostname",
                        MSG(INVALID_HOST_USE_NAME_IP_ADDRESS, "invalid host '%s': use a name or an IP address"), host);
        return 0;
}

static int check_params(json_object *args, struct storaged_error *err)
{
        static const char *const needed[] = { "hostname", "fingerprint", "password" };
        const char *text = json_get_string(args, "token");
        AUTO_JSON *token = NULL;
        LinkSet links;
        int r = text ? join_parse_token(text, &token, err) : 0;

        for (size_t i = 0; !text && i < sizeof(needed) / sizeof(needed[0]); i++)
                if (!json_get(args, needed[i]))
                        return error_set_param(err, -EINVAL, needed[i],
                                               MSG(REQUIRED_WITHOUT_TOKEN, "required without a token"));
        if (r < 0)
                return r;
        TRY(check_host(args, err));
        return link_set_parse(args, &links, err);
}

/* Checks that the node has nothing that a join would replace, and reports all reasons together. */
static int check_fresh(Job *j, bool is_forced, struct storaged_error *err)
{
        static const char *const guests[] = { "-type", "f", "-regex",
                                              ".*/nodes/[^/]*/\\(qemu-server\\|lxc\\)/[0-9]*\\.conf", NULL };
        static const char *const leases[] = { "-type", "f", "-path", "*/priv/storaged/leases/*", NULL };
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO(freep) char *guest = NULL, *lease = NULL;
        const Core *c = job_get_core(j);
        size_t n_members;

        TRY(job_member_find(j, guests, &guest, err));
        TRY(job_member_find(j, leases, &lease, err));
        (void) membership_get_members(c->members, &n_members);
        if (n_members > 1 && membership_is_quorate(c->members))
                return error_set(err, -EBUSY,
                                 MSG(NODE_ALREADY_CLUSTER_OTHER_NODES,
                                     "node '%s' is already in a cluster with other nodes: remove it there first"),
                                 c->node);
        if (membership_is_cluster(c->members))
                strbuf_adds(&reasons, "it has the corosync.conf of a cluster; ");
        if (member_file_exists(c, FILE_AUTHKEY))
                strbuf_adds(&reasons, FILE_AUTHKEY " exists; ");
        if (guest)
                strbuf_addf(&reasons, "it has guests (%s); ", guest);
        if (lease)
                strbuf_addf(&reasons, "it has active volumes (%s); ", lease);
        if (reasons.len > 0 && !is_forced)
                return error_set(
                        err, -EBUSY,
                        MSG(NODE_CANNOT_JOIN,
                            "node '%s' can't join: %sa join replaces its /etc/pve. Use --force to join anyway"),
                        c->node, reasons.data);
        if (reasons.len > 0)
                job_log(j, "warning: %sjoining anyway", reasons.data);
        return 0;
}

static int post(Job *j, const PinnedCall *member, const char *path, const char *headers, const StrBuf *form,
                json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *request = NULL;
        AUTO_JSON *answer = NULL;
        PinnedCall call = *member;
        bool is_v6 = strchr(call.host, ':');
        int r;

        if (strbuf_error(form) < 0)
                return error_oom(err);
        request = xasprintf("POST /api2/json%s HTTP/1.1\r\nHost: %s%s%s:%s\r\nConnection: close\r\n%sContent-Type: "
                            "application/x-www-form-urlencoded\r\nContent-Length: %zu\r\n\r\n%s",
                            path, is_v6 ? "[" : "", call.host, is_v6 ? "]" : "", call.port, headers, form->len,
                            form->data);
        call.request = request;
        r = job_thread(j, "asking the cluster", pinned_call, &call, err);
        explicit_bzero(request, strlen(request));
        if (r >= 0 && call.body.len > 0)
                (void) json_parse(call.body.data, call.body.len, &answer); /* the callers check what they need */
        strbuf_deinit(&call.body);
        /* A member before 0.6.0 does not know this parameter. */
        if (r >= 0 && json_get(json_get(answer, "errors"), "release"))
                return release_refuse(call.host, "0.5.0 or older", err);
        if (r >= 0 && call.status != 200)
                return error_set(err, -EPERM, MSG(REFUSES_STATUS, "%s refuses (status %d): %s"), call.host, call.status,
                                 everywhere_get_reason(answer) ?: MSG(NO_REASON_GIVEN, "no reason given"));
        *ret = json_object_get(json_get(answer, "data"));
        return r;
}

static int log_in(Job *j, const PinnedCall *member, const char *password, char **ret_headers,
                  struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO_JSON *login = NULL;
        const char *ticket, *csrf;

        everywhere_add_param(&form, "username", "root@pam");
        everywhere_add_param(&form, "password", password);
        TRY(post(j, member, "/access/ticket", "", &form, &login, err));
        if (json_get(login, "NeedTFA"))
                return error_set(err, -EPERM,
                                 MSG(ROOT_PAM_NEEDS_SECOND_FACTOR,
                                     "root@pam needs a second factor on %s: join with a token instead"),
                                 member->host);
        ticket = json_get_string(login, "ticket");
        csrf = json_get_string(login, "CSRFPreventionToken");
        const bool is_valid = ticket && csrf && !str_has_control(ticket) && !str_has_control(csrf);
        if (!is_valid)
                return error_set(err, -EPROTO, MSG(SENT_NO_VALID_LOGIN_TICKET, "%s sent no valid login ticket"),
                                 member->host);
        *ret_headers = xasprintf("Cookie: PVEAuthCookie=%s\r\nCSRFPreventionToken: %s\r\n", ticket, csrf);
        return 0;
}

/*
 * Builds the request for admission. A member with Proxmox VE refuses the parameter `staged`, which is intended: pmxcfs
 * does not work with clusterfs.
 */
static int describe_node(Job *j, json_object *args, StrBuf *form, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf storages = STRBUF_INIT;
        LinkSet links;
        int r = job_link_set_resolve(j, args, &links, err);

        if (r >= 0 && !member_get_flag(args, "force"))
                r = job_member_list_storages(j, &storages, err);
        strbuf_addf(form, "apiversion=%d&staged=1&force=%d", JOIN_API_VERSION_HA, member_get_flag(args, "force"));
        everywhere_add_param(form, "release", STORAGED_VERSION);
        if (storages.len > 0)
                everywhere_add_param(form, "storages", storages.data);
        if (json_get(args, "nodeid"))
                everywhere_add_param(form, "nodeid", json_get_string(args, "nodeid"));
        for (unsigned i = 0; i < COROCONF_LINKS; i++)
                if (links.items[i].address[0])
                        everywhere_add_param(form, links.n > 0 ? link_params[i] : "new_node_ip",
                                             links.items[i].address);
        return r;
}

/* Returns the command's parameter `param` if it was given, and otherwise the field `key` of the join token. */
static const char *get_contact(json_object *args, const char *param, json_object *token, const char *key)
{
        const char *given = json_get_string(args, param);

        return given ?: json_get_string(token, key);
}

static int ask_member(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO(freep) char *headers = NULL, *path = NULL;
        AUTO_JSON *token = NULL;
        PinnedCall member;

        if (json_get(args, "token"))
                TRY(join_parse_token(json_get_string(args, "token"), &token, err));
        member = (PinnedCall) {
                .host = get_contact(args, "hostname", token, "address"),
                .port = get_contact(args, "port", token, "port") ?: DEFAULT_PORT,
                .fingerprint = get_contact(args, "fingerprint", token, "fingerprint"),
        };
        TRY(describe_node(j, args, &form, err));
        if (!token)
                TRY(log_in(j, &member, json_get_string(args, "password"), &headers, err));
        if (token)
                everywhere_add_param(&form, "secret", json_get_string(token, "secret"));
        path = xasprintf("/cluster/config/%s/%s", token ? "admit" : "nodes", job_get_core(j)->node);
        job_log(j, "asking %s to add this node without a vote", member.host);
        return post(j, &member, path, headers ?: "", &form, ret, err);
}

static void copy(json_object *to, json_object *from, const char *key)
{
        json_set_or_null(to, key, json_object_get(json_get(from, key)));
}

static int join(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL, *conf = NULL, *plan = json_empty_object();
        AUTO(freep) char *backup = NULL;
        json_object *warnings;

        (void) ret;
        TRY(job_bootstrap_check(j, err));
        TRY(check_fresh(j, member_get_flag(args, "force"), err));
        TRY(ask_member(j, args, &answer, err));
        TRY(coroconf_parse(json_get_string(answer, "corosync_conf") ?: "", &conf, err));
        (void) fault_point("join.admitted");
        warnings = json_get(answer, "warnings");
        for (size_t i = 0; json_object_is_type(warnings, json_type_array) && i < json_object_array_length(warnings);
             i++)
                job_log(j, "warning: %s", json_object_get_string(json_object_array_get_idx(warnings, i)) ?: "");
        backup = xasprintf(BOOTSTRAP_STATE_DIR ".before-join-%" PRIu64, clock_usec(CLOCK_REALTIME));
        JSON_SET(plan, J_STRING("backup", backup));
        copy(plan, answer, "corosync_conf");
        copy(plan, answer, "corosync_authkey");
        copy(plan, args, "votes");
        copy(plan, args, "timeout");
        copy(plan, args, "force");
        return job_bootstrap_run(j, plan, err);
}

const MemberCommand command_join = {
        .has_task = true, .is_change = true, .is_exclusive = true, .check = check_params, .run = join
};

static int get_fingerprint(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        PinnedCall call = { .host = json_get_string(args, "hostname"),
                            .port = json_get_string(args, "port") ?: DEFAULT_PORT };
        int r = TRY(job_thread(j, "asking the cluster", pinned_call, &call, err));

        *ret = json_object_new_string(call.found);
        return r;
}

const MemberCommand command_fingerprint = { .is_change = true, .check = check_host, .run = get_fingerprint };
