/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A listing is filtered first, then cut to its page; only what remains gets its details. */
#include "api/details.h"

#include <errno.h>

#include "access/access.h"
#include "api/visible.h"
#include "api/volume-api.h"
#include "core/doctor/affects.h"
#include "core/guest/volume-details.h"
#include "wire/json-rows.h"

#define SNAPSHOT_ROWS_MAX 500

static bool shows_guest(const Request *r, json_object *guest)
{
        return guest_is_visible(r, json_object_get_string(json_get(guest, "vmid")));
}

/* Who may see a volume also learns which guest has it, but not that guest's name. */
static void hide_names(const Request *r, json_object *o)
{
        rows_keep(r, json_get(o, "affects"), shows_guest);
        for (size_t i = 0; i < json_count_rows(o); i++)
                hide_names(r, json_get_row(o, i));
        if (!json_object_is_type(o, json_type_object))
                return;
        if (json_get(o, "name") && json_get(o, "vmid") && !shows_guest(r, o))
                json_object_object_del(o, "name");
        json_object_object_foreach (o, key, value) {
                (void) key;
                hide_names(r, value);
        }
}

void request_on_guests(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        if (!err)
                hide_names(userdata, reply->data);
        request_on_reply(userdata, reply, err);
}

void request_on_problems(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;

        if (!err && params_get_bool(&r->params, "affects", false))
                affects_add(r->core, reply->data, request_on_guests, r);
        else
                request_on_reply(r, reply, err);
}

/* --- volumes */

static unsigned details_of(const Request *r)
{
        const char *words = request_get(r, "details") ? request_get(r, "details") : "";

        return (strstr(words, "guest") ? DETAILS_GUEST : 0) | (strstr(words, "holders") ? DETAILS_HOLDERS : 0) |
               (strstr(words, "snapshots") ? DETAILS_SNAPSHOTS : 0);
}

static int cut_page(const Request *r, json_object *all, json_object *page)
{
        size_t start = (size_t) params_get_int(&r->params, "start", 0),
               limit = (size_t) params_get_int(&r->params, "limit", INT32_MAX);
        json_object *rows = json_ensure(page, "rows", json_object_new_array);
        AUTO_JSON *shown = visible_volumes(r, all);
        int n = shown && rows ? json_add_uint(page, "total", json_count_rows(shown)) : -ENOMEM;

        for (size_t i = start; n >= 0 && i < json_count_rows(shown) && i - start < limit; i++)
                n = json_push(rows, json_object_get(json_get_row(shown, i)));
        return n;
}

/* *ret: {"rows", "total"} */
static int page_run(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        const Request *r = request;
        AUTO_JSON *args = params_to_args(&r->params, r->route->params);
        VolumeCall call = { .op = VOLUME_LIST, .storage = request_get(r, "storage"), .args = args, .user = r->user };
        AUTO_JSON *all = NULL;
        int n = args ? job_volume(j, &call, &all, err) : error_set(err, -ENOMEM, "out of memory");

        if (n < 0)
                return n;
        *ret = json_object_new_object();
        if (cut_page(r, all, *ret) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        if ((details_of(r) & DETAILS_SNAPSHOTS) && json_count_rows(json_get(*ret, "rows")) > SNAPSHOT_ROWS_MAX)
                return error_set_param(err, -EINVAL, "limit",
                                       "snapshots are counted for at most %d volumes at once: use start and limit",
                                       SNAPSHOT_ROWS_MAX);
        return job_add_volume_details(j, call.storage, details_of(r), json_get(*ret, "rows"), err);
}

static void on_page(void *request, const Reply *reply, const struct storaged_error *err)
{
        if (err) {
                request_on_reply(request, NULL, err);
                return;
        }
        hide_names(request, reply->data);
        request_reply_list(request, json_object_get(json_get(reply->data, "rows")),
                           json_get_uint(reply->data, "total", 0));
}

void details_list_volumes(Request *r)
{
        JobSpec spec = { .name = "list", .id = request_get(r, "storage"), .run = page_run, .data = r };

        if (request_get(r, "details") || request_get(r, "start") || request_get(r, "limit"))
                job_begin(r->core, &spec, on_page, r);
        else
                volume_handle_storage(r);
}
