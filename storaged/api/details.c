/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds optional details to API answers. A listing is first filtered and cut to the requested page, so that details are
 * collected only for the rows that are sent.
 */
#include "api/details.h"

#include <errno.h>

#include "access/access.h"
#include "api/routes/volume-api.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/job/job.h"
#include "core/module.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"

#define SNAPSHOT_ROWS_MAX 500
#define BATCH_ROWS 4096

static bool shows_guest(const Request *r, json_object *guest)
{
        const char *id = json_get_string(guest, "guest");

        if (!id)
                id = json_object_get_string(json_get(guest, "vmid"));
        return guest_is_visible(r, id, guest);
}

void details_hide_guests(const Request *r, json_object *o)
{
        rows_keep(r, json_get(o, "affects"), shows_guest);
        for (size_t i = 0; i < json_count_rows(o); i++)
                details_hide_guests(r, json_get_row(o, i));
        if (!json_object_is_type(o, json_type_object))
                return;
        if (json_get(o, "name") && json_get(o, "vmid") && !shows_guest(r, o)) {
                json_object_object_del(o, "name");
                json_object_object_del(o, "uuid");
                if (json_get_string(o, "guest"))
                        json_object_object_del(o, "guest");
        }
        json_object_object_foreach (o, key, value) {
                (void) key;
                details_hide_guests(r, value);
        }
}

void request_on_guests(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        if (!err)
                details_hide_guests(userdata, reply->data);
        request_on_reply(userdata, reply, err);
}

void request_on_problems(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;

        if (!err && params_get_bool(&r->params, "affects", false) && MODULE_HOOK(add_affected_guests))
                MODULE_HOOK(add_affected_guests)(r->core, reply->data, request_on_guests, r);
        else
                request_on_reply(r, reply, err);
}

int job_add_affected_guests(Job *j, const Request *r, json_object *problems, json_object **ret,
                            struct storaged_error *err)
{
        JobCall *call;

        if (!params_get_bool(&r->params, "affects", false) || !MODULE_HOOK(add_affected_guests)) {
                *ret = json_object_get(problems);
                return 0;
        }
        call = job_call_new(j, err, "finding the affected guests");
        if (!call)
                return err->code;
        MODULE_HOOK(add_affected_guests)(r->core, problems, job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, ret, err));
        details_hide_guests(r, *ret);
        return 0;
}

/* --- paging volume listings and adding details to their rows */

static const char *details_of(const Request *r)
{
        return request_get(r, "details") ?: "";
}

/* One page of a listing. The rows are kept as text, and only one batch at a time is parsed. */
typedef struct Page {
        Request *request;
        StrBuf rows, answer;
        uint64_t n_rows, total;
} Page;

static int cut_page(Page *p, const Reply *reply)
{
        const Request *r = p->request;
        uint64_t start = (uint64_t) params_get_int(&r->params, "start", 0),
                 limit = (uint64_t) params_get_int(&r->params, "limit", INT32_MAX);
        const char *text = reply->raw ?: json_text(reply->data);
        AUTO_JSON *row = NULL;
        JsonScan s;
        int n;

        if (!text || !json_scan_begin(&s, (Slice) { text, reply->raw ? reply->raw_len : strlen(text) }, '['))
                return -EPROTO;
        jsonw_array_begin(&p->rows);
        while ((n = json_scan_parse_next(&s, &row)) > 0)
                if (volid_is_visible(r, json_get_string(row, "volid")) && p->total++ >= start && p->n_rows < limit) {
                        jsonw_raw(&p->rows, s.value.data, s.value.len);
                        p->n_rows++;
                }
        jsonw_array_end(&p->rows);
        return n < 0 ? -EPROTO : strbuf_error(&p->rows);
}

/* Adds the details to the next batch of rows. Returns 1 if there may be more rows. */
static int add_batch(Job *j, Page *p, JsonScan *s, struct storaged_error *err)
{
        AUTO_JSON *rows = json_array(), *row = NULL;
        int more = 1;

        while (json_count_rows(rows) < BATCH_ROWS && (more = json_scan_parse_next(s, &row)) > 0)
                json_array_append(rows, TAKE(row));
        TRY(MODULE_CALL(add_volume_details, 0, j, request_get(p->request, "storage"), details_of(p->request), rows,
                        err));
        details_hide_guests(p->request, rows);
        for (size_t i = 0; i < json_count_rows(rows); i++)
                jsonw_tree(&p->answer, json_get_row(rows, i));
        return more < 0 ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : more;
}

static int page_run(Job *j, void *page, json_object **ret, struct storaged_error *err)
{
        Page *p = page;
        JsonScan s;
        int n;

        (void) ret;
        if (strstr(details_of(p->request), "snapshots") && p->n_rows > SNAPSHOT_ROWS_MAX)
                return error_set_param(err, -EINVAL, "limit",
                                       MSG(SNAPSHOTS_COUNTED_MOST_VOLUMES,
                                           "snapshots are counted for at most %d volumes at once: use start and limit"),
                                       SNAPSHOT_ROWS_MAX);
        (void) json_scan_begin(&s, (Slice) { p->rows.data, p->rows.len }, '[');
        jsonw_array_begin(&p->answer);
        while ((n = add_batch(j, p, &s, err)) > 0)
                ;
        jsonw_array_end(&p->answer);
        return n;
}

static void on_page(void *page, const Reply *reply, const struct storaged_error *err)
{
        AUTO(freep) Page *p = page;

        (void) reply;
        strbuf_deinit(&p->rows);
        if (err)
                request_on_reply(p->request, NULL, err);
        else
                request_reply_rows(p->request, &p->answer, &p->total);
        strbuf_deinit(&p->answer);
}

static void on_listed(void *page, const Reply *reply, const struct storaged_error *err)
{
        struct storaged_error failure = STORAGED_ERROR_INIT;
        Page *p = page;
        JobSpec spec = { .name = "list", .id = request_get(p->request, "storage"), .run = page_run, .data = p };
        int n = err ? 0 : cut_page(p, reply);

        if (n < 0)
                (void) error_set(&failure, n, MSG(CANNOT_READ_LIST_STORAGE, "can't read the list of storage '%s': %s"),
                                 spec.id, strerror(-n));
        if (err || n < 0)
                on_page(p, NULL, err ?: &failure);
        else
                job_begin(p->request->core, &spec, on_page, p);
}

static void list_page(Request *r)
{
        AUTO_JSON *args = params_to_args(&r->params, r->route->params);
        VolumeCall call = { .op = VOLUME_LIST, .storage = request_get(r, "storage"), .args = args, .user = r->user };
        Page *p = args ? xcalloc(1, sizeof(*p)) : NULL;

        if (!p) {
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        p->request = r;
        volume_call(r->core, &call, on_listed, p);
}

void details_list_volumes(Request *r)
{
        if (request_get(r, "details") || request_get(r, "start") || request_get(r, "limit"))
                list_page(r);
        else
                volume_handle_storage(r);
}
