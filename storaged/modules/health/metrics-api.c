/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Figures for charts: the metrics of this node, and the history of a storage. */
#include "access/access.h"
#include "api/request.h"
#include "core/storage/status.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/metrics.h"
#include "modules/health/monitor/monitor.h"

static bool is_listed(const Request *r)
{
        return r->is_https && notify_config_allows(&health_module_state(r->core)->monitor->config, r->address);
}

/* Refreshes the storages' figures, and then calls `then`. The refresh never waits for a hung storage. */
static void refresh(Request *r, reply_fn then)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (monitor_check(r->core, &err) < 0)
                request_fail(r, err.code, &err);
        else
                status_query(r->core, &(StatusFilter) { .storage = request_get(r, "storage"), .as_text = true }, then,
                             r);
}

/* Whether the refresh has succeeded. If not, or if the daemon has begun to stop meanwhile, fails the request. */
static bool is_refreshed(Request *r, const struct storaged_error *err)
{
        if (!err && health_module_state(r->core)->monitor)
                return true;
        request_fail(r, -ECANCELED, err);
        return false;
}

static void reply_metrics(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        const char *accept = request_header(r, "Accept");
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        MetricsPage page = { .core = r->core,
                             .is_openmetrics = accept && strstr(accept, "application/openmetrics-text"),
                             .text = &text };

        (void) reply;
        if (!is_refreshed(r, err))
                return;
        page.user = is_listed(r) ? ROOT_USER : r->user;
        rounds_note_scrape(health_module_state(r->core)->monitor);
        if (metrics_format(&page) < 0)
                request_fail(r, -ENOMEM, NULL);
        else
                request_reply_raw(r, 200,
                                  page.is_openmetrics ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                                                      : "text/plain; version=0.0.4; charset=utf-8",
                                  text.data, text.len);
}

static void get_metrics(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (!is_listed(r) && !r->user)
                request_fail_status(r, 401, NULL, "No ticket");
        else if (!is_listed(r) && access_require(r->core, r->user, PRIV_SYS_AUDIT, "/", NULL, &err) < 0)
                request_fail(r, err.code, &err);
        else
                refresh(r, reply_metrics);
}

static void reply_history(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        const char *storage = request_get(r, "storage");
        Timeframe t = 0;

        (void) reply;
        if (!is_refreshed(r, err))
                return;
        while (t < N_TIMEFRAMES && !str_eq(timeframe_names[t], request_get(r, "timeframe")))
                t++;
        if (t < N_TIMEFRAMES)
                history_query(health_module_state(r->core)->monitor, storage, t, str_eq(request_get(r, "cf"), "MAX"),
                              request_on_reply, r);
        else
                history_query_forecast(health_module_state(r->core)->monitor, storage, request_on_reply, r);
}

static void get_history(Request *r)
{
        refresh(r, reply_history);
}

static const char *const functions[] = { "AVERAGE", "MAX", NULL };

static const ParamSpec rrddata_params[] = {
        { .name = "timeframe",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = timeframe_names,
          .description = "How far to look back." },
        { .name = "cf",
          .type = PARAM_ENUM,
          .values = functions,
          .description = "How the samples of one row are combined; default AVERAGE." },
        { 0 },
};

const Route metrics_routes[] = {
        { "GET", "/metrics", .permission = PERMIT_PUBLIC,
          .description = "Metrics of this node for Prometheus. Needs Sys.Audit on /, or an address in the setting "
                         "metrics-from.",
          .handler = get_metrics },
        { "GET", "/nodes/{node}/storage/{storage}/rrddata", rrddata_params,
          .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "History of the storage's usage and latency.", .handler = get_history },
        { "GET", "/nodes/{node}/storage/{storage}/forecast",
          .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "Growth of the storage, and when it will be full.", .handler = get_history },
        { 0 },
};
