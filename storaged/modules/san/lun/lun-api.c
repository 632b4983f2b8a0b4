/* SPDX-License-Identifier: GPL-2.0-or-later */
/* LUNs: /nodes/{node}/luns is what one node sees, /cluster/luns compares all nodes. */
#include <errno.h>

#include "api/params-decode.h"
#include "base/message.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/job/job.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun-pve-list.h"
#include "modules/san/lun/lun-summary.h"
#include "modules/san/lun/lun.h"
#include "modules/san/multipath/multipath-config.h"
#include "wire/json-rows.h"

static unsigned query_flags(const Request *r)
{
        return params_get_bool(&r->params, "fresh", false) ? LUNS_FRESH : 0;
}

/* Only the rows of that transport; NULL: all. New reference. */
static json_object *rows_of(json_object *rows, const char *transport)
{
        AUTO_JSON *some = json_object_new_array();

        if (!transport)
                return json_object_get(rows);
        for (size_t i = 0; some && rows && i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                if (str_eq(json_get_string(row, "transport"), transport) &&
                    json_object_array_add(some, json_object_get(row)) < 0)
                        return NULL;
        }
        return TAKE(some);
}

static void on_luns(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;

        if (err)
                request_fail(r, -EIO, err);
        else if (request_get(r, "summary"))
                request_reply_take(r, luns_summarize(reply->data, str_eq(request_get(r, "summary"), "luns")));
        else if (params_get_bool(&r->params, "whole", false))
                request_reply(r, reply->data);
        else
                request_reply_take(r, rows_of(json_get(reply->data, "luns"), request_get(r, "transport")));
}

static void list_luns(Request *r)
{
        luns_query(r->core, query_flags(r), on_luns, r);
}

static void on_lun(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        json_object *lun = err ? NULL : luns_find_in(reply->data, request_get(r, "wwid"));

        if (err)
                request_fail(r, -EIO, err);
        else if (!lun)
                request_fail_status(r, 404, "wwid",
                                    MSG(NO_LUN_FOUND, "no LUN '%s' found; scan for new LUNs with pvesm lun scan"),
                                    request_get(r, "wwid"));
        else
                request_reply(r, lun);
}

static void get_lun(Request *r)
{
        luns_query(r->core, query_flags(r), on_lun, r);
}

static void on_ports(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        if (err)
                request_fail(userdata, -EIO, err);
        else
                request_reply(userdata, json_get(reply->data, "ports"));
}

static void list_ports(Request *r)
{
        luns_query(r->core, query_flags(r), on_ports, r);
}

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        (void) ret;
        TRY(job_list_luns(j, query_flags(r), request_get(r, "transport"), params_get_bool(&r->params, "summary", false),
                          &text, err));
        request_reply_written(r, &text);
        return 0;
}

static int run_list_ports(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_list_ports(j, query_flags(r), ret, err);
}

static void get_cluster(Request *r)
{
        luns_cluster_query(r->core, request_get(r, "wwid"), query_flags(r), on_lun, r);
}

/* --- jobs */

static LunRequest decode_request(const Request *r)
{
        LunRequest rq = { .wwid = request_get(r, "wwid"), .lun = request_get(r, "lun"), .user = r->user };

        PARAMS_DECODE(&r->params, r->route->params, LunRequest, &rq);
        return rq;
}

static int run_scan(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const LunRequest rq = decode_request(r);

        if (rq.lun && !rq.target)
                return error_set_param(err, -EINVAL, "lun",
                                       MSG(LUN_NUMBER_NEEDS_TARGET, "a LUN number needs a target: add 'target'"));
        return job_lun_scan(j, &rq, ret, err);
}

static int run_resize(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const LunRequest rq = decode_request(r);

        return job_lun_resize(j, &rq, ret, err);
}

static int run_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const LunRequest rq = decode_request(r);

        return job_lun_remove(j, &rq, ret, err);
}

static int run_list_for_pve(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_list_luns_for_pve(j, ret, err);
}

static void get_multipath(Request *r)
{
        multipath_config_query(r->core, request_on_reply, r);
}

enum { ALLOW, DISALLOW };

static int run_allow(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_multipath_allow(j, request_get(r, "wwid"), request_get(r, "alias"), r->route->op == ALLOW, ret, err);
}

static const char *const summaries[] = { "luns", "ports", NULL };
static const char *const transports[] = { "fc", "iscsi", "sas", "sata", "nvme", "virtio", "scsi", "usb", NULL };

#define P_FRESH { .name = "fresh", .type = PARAM_BOOLEAN, .description = "Rescan the disks and their content now." }

static const ParamSpec list_params[] = {
        P_FRESH,
        { .name = "transport",
          .type = PARAM_ENUM,
          .values = transports,
          .description = "Only LUNs with this transport." },
        { .name = "whole", .type = PARAM_BOOLEAN, .description = "With the node's ports and the state of multipathd." },
        { .name = "summary",
          .type = PARAM_ENUM,
          .values = summaries,
          .description = "This node's part of the cluster's summary of LUNs, or of its ports." },
        { 0 },
};

static const ParamSpec cluster_params[] = {
        P_FRESH,
        { .name = "summary", .type = PARAM_BOOLEAN, .description = "Count the paths, and list only lost ones." },
        { .name = "transport",
          .type = PARAM_ENUM,
          .values = transports,
          .description = "Only LUNs with this transport." },
        { 0 },
};

static const ParamSpec one_params[] = { P_FRESH, { 0 } };

static const ParamSpec scan_params[] = {
        OPTION(LunRequest, target, "target", PARAM_STRING, "Scan only this target: a WWPN or IQN.", .max_length = 255),
        { .name = "lun",
          .type = PARAM_INTEGER,
          .min = 0,
          .max = 65535,
          .description = "Scan only this LUN number of the target." },
        OPTION(LunRequest, node, "on", PARAM_STRING, "Scan only on this node.", .max_length = 63, .complete = "node"),
        { 0 },
};

static const ParamSpec allow_params[] = {
        { .name = "alias", .type = PARAM_NAME, .max_length = 64, .description = "The name of its map on all nodes." },
        { 0 },
};

static const ParamSpec no_params[] = { { 0 } };

static const ParamSpec remove_params[] = {
        OPTION(LunRequest, force, "force", PARAM_BOOLEAN,
               "Also remove a physical volume of a volume group, with its data. A LUN in use is never removed."),
        { 0 },
};

#define MODIFY_ALL PERMIT("/", PRIV_SYS_MODIFY)
#define AUDIT PERMIT("/nodes/{node}", PRIV_SYS_AUDIT)
#define AUDIT_ALL PERMIT("/", PRIV_SYS_AUDIT)

const Route lun_routes[] = {
        { "GET", "/nodes/{node}/luns", list_params, .permission = AUDIT,
          .description = "The node's LUNs by WWID, with their paths and content.", .handler = list_luns },
        { "GET", "/nodes/{node}/luns/{wwid}", one_params, .permission = AUDIT, .description = "One LUN of the node.",
          .handler = get_lun },
        { "GET", "/nodes/{node}/san/luns", .permission = AUDIT,
          .description = "The node's SAN LUNs, as Proxmox VE lists them.",
          .job = { "list", "LUNs", run_list_for_pve } },
        { "GET", "/nodes/{node}/ports", one_params, .permission = AUDIT,
          .description = "The node's FC ports with their remote ports, and its iSCSI sessions.",
          .handler = list_ports },
        { "GET", "/nodes/{node}/multipath", .permission = AUDIT,
          .description =
                  "Whether the cluster's multipath configuration is applied here, and where the node's own differs.",
          .handler = get_multipath },
        { "PUT", "/cluster/multipath/{wwid}", allow_params, .op = ALLOW, .permission = MODIFY_ALL,
          .description = "Allow all nodes to create a multipath map for this LUN.",
          .job = { "allow", "{wwid}", run_allow } },
        { "DELETE", "/cluster/multipath/{wwid}", no_params, .op = DISALLOW, .permission = MODIFY_ALL,
          .description = "Disallow the LUN. An existing map stays until it is removed.",
          .job = { "disallow", "{wwid}", run_allow } },
        { "GET", "/cluster/luns", cluster_params, .permission = AUDIT_ALL,
          .description = "Which node sees which LUN, over how many paths, and where the nodes disagree.",
          .job = { "list", "LUNs", run_list } },
        { "GET", "/cluster/luns/{wwid}", one_params, .permission = AUDIT_ALL, .description = "One LUN on all nodes.",
          .handler = get_cluster },
        { "GET", "/cluster/ports", one_params, .permission = AUDIT_ALL,
          .description = "The ports of all nodes, and how many paths work between them and the arrays' ports.",
          .job = { "list", "LUNs", run_list_ports } },
        { "POST", "/cluster/luns", scan_params, .permission = MODIFY_ALL,
          .description = "Scan for new LUNs on all nodes; returns a UPID.", .job = { "lunscan", "", run_scan } },
        { "PUT", "/cluster/luns/{wwid}", no_params, .permission = MODIFY_ALL,
          .description = "Apply the LUN's new size on all nodes; returns a UPID.",
          .job = { "lunresize", "{wwid}", run_resize } },
        { "DELETE", "/cluster/luns/{wwid}", remove_params, .permission = MODIFY_ALL,
          .description = "Remove it from all nodes; after it was unmapped on the array, verify that it is gone. "
                         "Returns a UPID.",
          .job = { "lunremove", "{wwid}", run_remove } },
        { 0 },
};
