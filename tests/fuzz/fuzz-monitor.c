/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parsers for notifications.cfg, the stored list of alarms, history files, status reasons and event ids. */
#include <assert.h>
#include <stdlib.h>

#include "modules/health/monitor/event-log.h"
#include "core/job/record.h"
#include "modules/health/monitor/ledger.h"
#include "modules/health/monitor/notify-edit.h"
#include "modules/health/monitor/reason.h"
#include "modules/health/monitor/series.h"
#include "modules/health/record-kinds.h"
#include "wire/json.h"

#define NOW 1800000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Checks that editing one notification target leaves all other targets unchanged. */
static void check_edit(const NotifyConfig *before, const NotifyEdit *edit, const char *text, size_t len)
{
        AUTO(notify_config_deinit) NotifyConfig after = { 0 };
        AUTO(strbuf_deinit) StrBuf new = STRBUF_INIT;

        if (notify_edit_apply(edit, text, len, &new, NULL) < 0)
                return;
        assert(notify_config_parse(new.data, new.len, &after) == 0);
        for (size_t i = 0; i < json_object_array_length(before->targets); i++) {
                json_object *target = json_object_array_get_idx(before->targets, i);
                const char *name = json_get_string(target, "name");

                assert(str_eq(name, edit->name) || json_object_equal(target, notify_config_find(&after, name)));
        }
}

static void check_config(const char *text, size_t len)
{
        AUTO_JSON *path = json_tokener_parse("{\"path\":\"/a\"}"),
                  *comment = json_tokener_parse("{\"comment\":\"b\",\"mode\":null}"),
                  *delay = json_tokener_parse("{\"delay\":\"5\"}"), *none = json_object_new_object();
        AUTO(notify_config_deinit) NotifyConfig c = { 0 };

        assert(notify_config_parse(text, len, &c) == 0);
        assert(c.interval_s > 0 && c.n_usable <= NOTIFY_TARGETS_MAX);
        (void) notify_config_allows(&c, "192.0.2.1");
        check_edit(&c, &(NotifyEdit) { NOTIFY_ADD, "new", "script", path, true }, text, len);
        check_edit(&c, &(NotifyEdit) { NOTIFY_SET, "mail", NULL, comment, true }, text, len);
        check_edit(&c, &(NotifyEdit) { NOTIFY_REMOVE, "mail", NULL, none, true }, text, len);
        check_edit(&c, &(NotifyEdit) { NOTIFY_SETTINGS, NULL, NULL, delay, true }, text, len);
}

static json_object *ledger_parse(const char *text, size_t len)
{
        json_object *record = NULL;

        (void) record_parse(&alarms_record_kind, NULL, text, len, &record); /* a damaged record counts as missing */
        return ledger_from_record(record);
}

/* Checks that a notification that was sent does not become due again. */
static void check_ledger(const char *text, size_t len)
{
        static const char config[] = "script: t\n\tpath /a\n";
        AUTO_JSON *ledger = ledger_parse(text, len), *outbox = json_object_new_array(),
                  *again = json_object_new_array(), *members = json_tokener_parse("{\"n1\":1,\"n2\":0}"),
                  *found = json_tokener_parse(
                          "{\"a\":{\"code\":\"c\",\"object\":\"o\",\"severity\":\"error\",\"summary\":\"s\"}}");
        const Report report = { .node = "n1", .now = NOW, .found = found, .members = members };
        AUTO(notify_config_deinit) NotifyConfig c = { 0 };

        assert(notify_config_parse(config, strlen(config), &c) == 0);
        (void) ledger_acknowledge(ledger, "b", "root@pam", NOW);
        assert(ledger_merge(ledger, &report) >= 0 && ledger_claim(ledger, &report, &c, outbox) == 0);
        for (size_t i = 0; i < json_object_array_length(outbox); i++)
                assert(json_add_int(json_object_array_get_idx(outbox, i), "is_sent", 1) == 0);
        assert(ledger_reconcile(ledger, &report, outbox) == 0 && ledger_claim(ledger, &report, &c, again) == 0);
        assert(json_object_array_length(again) == 0);
}

static void check_series(const uint8_t *data, size_t size)
{
        AUTO(freep) Series *s = calloc(1, sizeof(*s));
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO_JSON *rows = NULL;
        int64_t now;

        series_validate(s, 1);
        memcpy(s->open, data, size < sizeof(s->open) ? size : sizeof(s->open));
        for (Timeframe t = 0; t < N_TIMEFRAMES; t++)
                memcpy(s->closed[t], data, size < sizeof(s->closed[t]) ? size : sizeof(s->closed[t]));
        series_validate(s, 1);
        now = (int64_t) s->open[TIMEFRAME_DAY].time;
        for (int i = 0; i < 3; i++, now += 3600)
                series_add(s, &(SeriesPoint) { .n = 1, .time = (double) now, .total = 1e12, .used = i * 1e9 });
        assert(series_forecast(s, now).full >= 0);
        series_format(s, size % N_TIMEFRAMES, size % 2, now, &text);
        assert(json_parse(text.data, text.len, &rows) == 0);
}

static void check_reason(const char *text, size_t len)
{
        AUTO(freep) char *reason = strndup(text, len);
        AUTO_JSON *checks = json_object_new_array();

        assert(reason_add_checks(reason, checks) >= 0);
        for (size_t i = 0; i < json_object_array_length(checks); i++)
                assert(strstr(reason, json_get_string(json_object_array_get_idx(checks, i), "summary")));
}

static void check_id(const char *text, size_t len)
{
        static const EventLog log = { .epoch = 1, .first = 3, .next = 7 };
        AUTO(freep) char *id = strndup(text, len);
        uint64_t position;

        assert(event_log_find_id(&log, id, &position) < 0 || (position >= 3 && position <= 7));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        check_config((const char *) data, size);
        check_ledger((const char *) data, size);
        check_series(data, size);
        check_reason((const char *) data, size);
        check_id((const char *) data, size);
        return 0;
}
