/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The members of the cluster, their links and votes: what pvecm does. */
#include "api/request.h"
#include "api/route.h"
#include "core/members/command.h"
#include "wire/json.h"

static void begin(Request *r, const MemberCommand *command, reply_fn fn)
{
        AUTO_JSON *args = json_object_new_object();

        for (size_t i = 0; i < r->params.n; i++)
                if (json_add_string(args, r->params.items[i].name, r->params.items[i].value) < 0)
                        json_object_put(TAKE(args));
        member_begin(r->core, command, args, r->user, fn, r);
}

/* clang-format off */
#define HANDLER(name) static void handle_##name(Request *r) { begin(r, &command_##name, request_on_reply); }
HANDLER(set_votes)
HANDLER(reload)
HANDLER(qdevice_service)
HANDLER(qdevice_remove)
/* clang-format on */

#define VOTES_MAX 1000

static const ParamSpec votes_params[] = {
        { "votes", PARAM_INTEGER, PARAM_REQUIRED, 0, VOTES_MAX, .description = "Votes of the node." },
        { 0 },
};

static const char *const qdevice_states[] = { "started", "stopped", "removed", NULL };

static const ParamSpec qdevice_service_params[] = {
        { "state", PARAM_ENUM, PARAM_REQUIRED, .values = qdevice_states,
          .description = "removed: delete its certificates." },
        { 0 },
};

const Route member_routes[] = {
        { "PUT", "/cluster/config/nodes/{member}", votes_params, .permission = PERMIT_ROOT,
          .description = "Change the votes of a node.", .handler = handle_set_votes },
        { "POST", "/cluster/config/reload", .permission = PERMIT_ROOT,
          .description = "Check corosync.conf, raise its version, and wait until all online nodes use it.",
          .handler = handle_reload },
        { "DELETE", "/cluster/config/qdevice", .permission = PERMIT_ROOT, .description = "Remove the quorum device.",
          .handler = handle_qdevice_remove },
        { "POST", "/nodes/{node}/corosync/qdevice", qdevice_service_params, .permission = PERMIT_NODES,
          .description = "Start or stop this node's client of the quorum device.", .handler = handle_qdevice_service },
        { 0 },
};
