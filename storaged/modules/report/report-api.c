/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that collect a support report. */
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "modules/report/sources.h"

static unsigned get_timeout(const Request *r)
{
        return (unsigned) params_get_int(&r->params, "timeout", 30);
}

static int report_cluster(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(report_deinit) Report report = { .timeout_s = get_timeout(r) };

        TRY(job_report_add_cluster(j, &report, err));
        return job_report_finish(j, &report, ret, err);
}

static int report_node(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(report_deinit) Report report = { .timeout_s = get_timeout(r) };

        TRY(job_report_add_local(j, &report, err));
        return job_report_finish(j, &report, ret, err);
}

static const ParamSpec report_params[] = {
        { .name = "timeout",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = 300,
          .description = "How many seconds to wait for each source. Default: 30." },
        { 0 },
};

const Route report_routes[] = {
        { "GET", "/cluster/support-report", report_params, .permission = PERMIT_ROOT,
          .description = "The files of a support report about all nodes, without secrets.",
          .job = { "report", "cluster", report_cluster } },
        { "GET", "/nodes/{node}/support-report", report_params, .permission = PERMIT_ROOT,
          .description = "The files of a support report that only this node can read, such as its journal.",
          .job = { "report", NULL, report_node } },
        { 0 },
};
