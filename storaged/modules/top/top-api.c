/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes for the current I/O figures, and for a LUN's history. */
#include "api/params-decode.h"
#include "base/message.h"
#include "api/request.h"
#include "core/config/config.h"
#include "core/nodes/nodes.h"
#include "modules/san/lun/lun.h"
#include "modules/top/cluster-report.h"
#include "modules/top/node-report.h"
#include "modules/top/rights.h"
#include "modules/top/sampler.h"

static void get_node_io(Request *r)
{
        if (!r->core->is_passive)
                sampler_note_watcher(r->core);
        request_reply_take(r, node_report_current(r->core));
}

static int get_cluster_io(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TopQuery q = { .user = r->user, .sort = "latency" };

        PARAMS_DECODE(&r->params, r->route->params, TopQuery, &q);
        if (q.node) {
                int found = node_locate(r->core, "node", q.node, err);

                if (found < 0)
                        return found;
                if (found != NODE_E_OTHER)
                        q.node = r->core->node; /* the caller may have written "localhost" */
        }
        if (q.storage && (!config_find(r->core->config, q.storage) || !top_may_see_storage(r->core, q.user, q.storage)))
                return error_set(err, -ENOENT, PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                 q.storage);
        return job_cluster_report(j, &q, ret, err);
}

static void get_lun_history(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char wwid[WWID_SIZE];

        if (luns_resolve(r->core, request_get(r, "wwid"), wwid, &err) < 0)
                request_fail(r, err.code, &err);
        else
                request_reply_take(r, node_report_history(r->core, wwid));
}

static const char *const sort_keys[] = { "latency", "iops", "throughput", NULL };

static const ParamSpec cluster_params[] = {
        OPTION(TopQuery, guest, "guest", PARAM_STRING, "Only the guest with this id or name, and its storages' LUNs.",
               .max_length = 255),
        OPTION(TopQuery, node, "node", PARAM_STRING, "Only this node.", .max_length = 255, .complete = "node"),
        OPTION(TopQuery, sort, "sort", PARAM_ENUM, "The figure to sort by; default latency.", .values = sort_keys),
        OPTION(TopQuery, storage, "storage", PARAM_NAME, "Only the disks and LUNs of this storage.",
               .complete = "storage"),
        { 0 },
};

const Route top_routes[] = {
        { "GET", "/cluster/io", cluster_params, .permission = PERMIT_FILTERED,
          .description = "Current IOPS, throughput and latency on all nodes. Disks need VM.Audit on their guest; "
                         "LUNs and paths need Sys.Audit on their node.",
          .job = { "measure", "I/O", get_cluster_io } },
        { "GET", "/nodes/{node}/io", .permission = PERMIT_NODES,
          .description = "The node's part of /cluster/io, without waiting for a measurement.", .handler = get_node_io },
        { "GET", "/nodes/{node}/luns/{wwid}/io", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "The node's I/O to the LUN in each minute of the last hour.", .handler = get_lun_history },
        { 0 },
};
