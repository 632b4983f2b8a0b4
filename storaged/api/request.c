/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From request to answer. The stages are the same for every route: caller, route, path and query, body, parameters;
 * only then the handler runs. If a stage refuses the request, nothing has been changed. Invariant: a dispatched request
 * is answered exactly once, and it lives until then even if the client has disconnected.
 */
#include "api/request.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "api/disk-owners.h"
#include "core/config/cluster-file.h"
#include "api/http/caller.h"
#include "api/hidden.h"
#include "api/http/upload.h"
#include "base/clock.h"
#include "base/log.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/daemon.h"
#include "core/module.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/links.h"
#include "core/nodes/nodes.h"
#include "core/nodes/stream.h"
#include "wire/error-objects.h"
#include "wire/json-scan.h"
#include "wire/message-codes.h"
#include "wire/command-name.h"
#include "wire/json.h"
#include "wire/volname.h"

int request_new(Request **ret, Core *core, const char *method, const char *target)
{
        AUTO(request_unrefp) Request *r = calloc(1, sizeof(*r));

        if (!r)
                return -ENOMEM;
        r->n_refs = 1;
        r->stream_fd = -EBADF;
        r->core = core;
        cluster_files_expire(core);
        r->begun_usec = now_usec();
        r->method = strdup(method);
        r->target = strdup(target);
        if (!r->method || !r->target)
                return -ENOMEM;
        *ret = TAKE(r);
        return 0;
}

Request *request_ref(Request *r)
{
        r->n_refs++;
        return r;
}

Request *request_unref(Request *r)
{
        if (!r || --r->n_refs > 0)
                return NULL;
        closep(&r->stream_fd);
        (void) upload_free(r->upload);
        params_deinit(&r->params);
        strbuf_deinit(&r->input);
        strlist_deinit(&r->headers);
        json_object_put(r->disk_rights);
        free(r->node_copy);
        free(r->method);
        free(r->target);
        free(r->body);
        free(r);
        return NULL;
}

/* --- answers */

int request_status_of(int code)
{
        static const struct {
                int code, status;
        } rows[] = {
                { EINVAL, 400 },       { EEXIST, 400 },    { ERANGE, 400 }, { ENAMETOOLONG, 400 }, { EACCES, 403 },
                { ENOENT, 404 },       { EPERM, 409 },     { EBUSY, 409 },  { E2BIG, 413 },        { EFBIG, 413 },
                { EOPNOTSUPP, 501 },   { ETIMEDOUT, 504 }, { EROFS, 503 },  { EAGAIN, 503 },       { EHOSTDOWN, 595 },
                { ENOSPC, 507 },       { EDQUOT, 507 },    { ETIME, 504 },  { ENOTCONN, 503 },     { ENOKEY, 401 },
                { EKEYREJECTED, 401 },
        };

        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
                if (rows[i].code == -code)
                        return rows[i].status;
        return 500;
}

static void write_members(StrBuf *b, const struct storaged_error *err)
{
        AUTO_JSON *objects = error_objects_to_json(err);

        if (err->code < 0)
                jsonw_add_uint(b, "errno", (uint64_t) -err->code);
        if (objects) {
                jsonw_key(b, "objects");
                jsonw_tree(b, objects);
        }
}

char *request_error_body(RequestFormat format, int status, const struct storaged_error *err, size_t *ret_len)
{
        bool is_param = err->param[0] && status >= 400 && status < 500;
        StrBuf b = STRBUF_INIT;
        char *text;

        jsonw_object_begin(&b);
        if (format == REQUEST_EXTJS) {
                jsonw_key(&b, "success");
                jsonw_uint(&b, 0);
                jsonw_key(&b, "status");
                jsonw_uint(&b, (uint64_t) status);
        }
        jsonw_key(&b, "data");
        jsonw_raw(&b, "null", 4);
        jsonw_key(&b, "message");
        /* Clients of Proxmox VE show both, so the reason is not repeated in the message. */
        jsonw_string(&b, is_param && status == 400 ? "Parameter verification failed." : err->text);
        if (is_param) {
                jsonw_key(&b, "errors");
                jsonw_object_begin(&b);
                jsonw_key(&b, err->param);
                jsonw_string(&b, err->text);
                jsonw_object_end(&b);
        }
        message_code_write(&b, "msg", err->text);
        write_members(&b, err);
        jsonw_object_end(&b);
        *ret_len = b.len;
        text = strbuf_take(&b);
        if (!text)
                strbuf_deinit(&b);
        return text;
}

/* Another node gets the sentences as they were written: it looks up their codes, and renames for its own client. */
static void rename_command(Request *r)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (r->is_raw || r->from_node || r->is_internal || !command_name_occurs(r->body, r->body_len) ||
            !schema_is_beside_pve(r->core->schema))
                return;
        /* Below /access, descriptions are by users. */
        command_name_replace(&b, r->body, r->body_len, !r->route || !str_skip(r->route->path, "/access"));
        if (strbuf_error(&b) < 0)
                return;
        free(r->body);
        r->body_len = b.len;
        r->body = strbuf_take(&b);
}

void request_finish(Request *r, int status, char *body, size_t len)
{
        assert(!r->is_done);
        assert(!r->on_reply); /* core calls no route that answers with a file or a stream */
        if (r->from_node && r->from_node[0])
                links_pass_fault(r->method, r->target, true);
        r->is_done = true;
        r->status = status;
        r->body = body;
        r->body_len = body ? len : 0;
        rename_command(r);
        if (r->on_done)
                r->on_done(r, r->userdata);
        if (r->is_dispatched)
                (void) request_unref(r);
}

static void finish_internal(Request *r, const Reply *reply, const struct storaged_error *err)
{
        reply_fn fn = r->on_reply;

        r->on_reply = NULL;
        fn(r->userdata, reply, err);
        request_finish(r, err ? request_status_of(err->code) : 200, NULL, 0);
}

/* For logs: without the query, which may contain secrets. */
static int path_length(const Request *r)
{
        return (int) strcspn(r->target, "?");
}

static void fail(Request *r, int status, const struct storaged_error *err)
{
        LogContext context = { .storage = request_get(r, "storage"), .volume = request_get(r, "volume") };
        struct storaged_error shown = *err;
        size_t len = 0;
        char *body;

        if (r->is_internal) {
                finish_internal(r, NULL, err);
                return;
        }
        hidden_filter_error(r, status, &shown);
        body = request_error_body(r->format, status, &shown, &len);
        log_full(status >= 500 ? LOG_ERR : LOG_DEBUG, 0, &context, "%s %.*s: %d %s%s%s", r->method, path_length(r),
                 r->target, status, err->param, err->param[0] ? ": " : "", err->text);
        request_finish(r, r->format == REQUEST_EXTJS ? 200 : status, body, len);
}

void request_fail(Request *r, int code, const struct storaged_error *err)
{
        struct storaged_error plain = STORAGED_ERROR_INIT;

        if (!err || err->code == 0 || !err->text[0]) {
                code = err && err->code ? err->code : code;
                (void) error_set(&plain, code, MSG(STEP_FAILED, "%s failed: %s"), r->method, strerror(-code));
                err = &plain;
        }
        fail(r, request_status_of(err->code), err);
}

void request_fail_status(Request *r, int status, const char *param, const char *fmt, ...)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(&err, everywhere_code_of_status(status), param, fmt, ap);
        va_end(ap);
        fail(r, status, &err);
}

/* Takes the text, and wraps it where it is: it may be long. */
static void reply_buffer(Request *r, StrBuf *b, const uint64_t *total)
{
        const char *head = r->format == REQUEST_EXTJS ? "{\"success\":1,\"data\":" : "{\"data\":";
        size_t n = b->len;
        char *body;

        if (r->is_internal && strbuf_error(b) >= 0) {
                finish_internal(r, &(Reply) { .raw = b->data, .raw_len = n }, NULL);
                return;
        }
        strbuf_adds(b, head);
        if (strbuf_error(b) >= 0) {
                (void) memmove(b->data + strlen(head), b->data, n);
                (void) memcpy(b->data, head, strlen(head));
        }
        if (total)
                strbuf_addf(b, ",\"total\":%llu", (unsigned long long) *total);
        strbuf_addc(b, '}');
        n = b->len;
        body = strbuf_take(b);
        if (!body) {
                strbuf_deinit(b);
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        log_debug("%s %.*s: 200, %zu bytes", r->method, path_length(r), r->target, n);
        request_finish(r, 200, body, n);
}

static void reply_text(Request *r, const char *text, size_t len, const uint64_t *total)
{
        bool is_read = str_eq(r->route ? r->route->method : "", "GET");
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int n = 0;

        /* A change may answer with the id of its task or volume. */
        if (hidden_applies(r) && (is_read || text[0] != '"'))
                n = hidden_filter(r, (Slice) { text, len }, &b);
        else
                strbuf_add(&b, text, len);
        if (n == HIDDEN_E_ALL)
                strbuf_adds(&b, "null");
        if (n < 0)
                request_fail(r, n == -EINVAL ? -EPROTO : n, NULL);
        else if (n == HIDDEN_E_ALL && is_read)
                request_fail_status(r, 403, NULL,
                                    MSG(PERMISSION_CHECK_FAILED, "Permission check failed: " HIDDEN_TEXT));
        else
                reply_buffer(r, &b, total);
}

void request_reply_rows(Request *r, StrBuf *b, const uint64_t *total)
{
        if (strbuf_error(b) >= 0 && hidden_applies(r))
                reply_text(r, b->data, b->len, total);
        else
                reply_buffer(r, b, total);
        strbuf_deinit(b);
}

void request_reply_written(Request *r, StrBuf *b)
{
        request_reply_rows(r, b, NULL);
}

static void reply_json(Request *r, json_object *data, const uint64_t *total)
{
        const char *text;

        if (r->is_internal) {
                finish_internal(r, &(Reply) { .data = data }, NULL);
                return;
        }
        text = data ? json_text(data) : "null";
        if (text)
                reply_text(r, text, strlen(text), total);
        else
                request_fail(r, -ENOMEM, NULL);
}

void request_reply(Request *r, json_object *data)
{
        reply_json(r, data, NULL);
}

void request_reply_take(Request *r, json_object *data)
{
        if (data)
                reply_json(r, data, NULL);
        else
                request_fail(r, -ENOMEM, NULL);
        (void) json_object_put(data);
}

void request_reply_list(Request *r, json_object *data, uint64_t total)
{
        reply_json(r, data, &total);
        (void) json_object_put(data);
}

void request_reply_index(Request *r, const char *key, const char *const *names)
{
        StrBuf b = STRBUF_INIT;

        jsonw_array_begin(&b);
        for (size_t i = 0; names[i]; i++) {
                jsonw_object_begin(&b);
                jsonw_key(&b, key);
                jsonw_string(&b, names[i]);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        if (strbuf_error(&b) < 0)
                request_fail(r, -ENOMEM, NULL);
        else
                reply_text(r, b.data, b.len, NULL);
        strbuf_deinit(&b);
}

/* Core names a parameter by the `arg` of its row; the caller knows the `name`. */
static void rename_param(const Request *r, struct storaged_error *err)
{
        for (const ParamSpec *s = r->route ? r->route->params : NULL; s && s->name; s++)
                if (str_eq(s->name, err->param))
                        return;
        for (const ParamSpec *s = r->route ? r->route->params : NULL; s && s->name; s++)
                if (s->arg && str_eq(s->arg, err->param)) {
                        (void) snprintf(err->param, sizeof(err->param), "%s", s->name);
                        return;
                }
}

void request_on_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;

        if (err || !reply) {
                struct storaged_error copy = STORAGED_ERROR_INIT;

                if (err)
                        copy = *err;
                rename_param(r, &copy);
                request_fail(r, -EIO, &copy);
        } else if (reply->raw)
                reply_text(r, reply->raw, reply->raw_len, NULL);
        else
                request_reply(r, reply->data);
}

/* --- questions */

int request_check_node(const Request *r, const char *param, const char *node, struct storaged_error *err)
{
        int n = node_locate(r->core, param, node, err);

        if (n != NODE_E_OTHER)
                return n;
        return error_set_param(err, -EOPNOTSUPP, param,
                               MSG(NODE_NOT_FORWARD_REQUEST,
                                   "this is node '%s' and does not forward this request: send it to node '%s'"),
                               r->core->node, node);
}

static bool climbs(const char *volname)
{
        for (const char *p = volname;; p++) {
                size_t n = strcspn(p, "/");

                if (n == 0 || (n == 1 && p[0] == '.') || (n == 2 && p[0] == '.' && p[1] == '.'))
                        return true;
                p += n;
                if (!*p)
                        return false;
        }
}

const char *request_get_volname(const Request *r, struct storaged_error *err)
{
        const char *volume = request_get(r, "volume"), *storage = request_get(r, "storage"), *volname = volume;
        const char *colon = strchr(volume, ':');

        /* A colon may also be part of the name (a time): it only counts after a valid storage id. */
        if (colon && storage_id_is_valid(volume, (size_t) (colon - volume))) {
                if (strlen(storage) != (size_t) (colon - volume) || strncmp(volume, storage, strlen(storage)) != 0) {
                        (void) error_set_param(err, -EINVAL, "volume", MSG(NOT_STORAGE, "'%s' is not on storage '%s'"),
                                               volume, storage);
                        return NULL;
                }
                volname = colon + 1;
        }
        if (strlen(volname) >= STORAGED_VOLNAME_MAX) {
                (void) error_set_param(
                        err, -EINVAL, "volume",
                        MSG(NAME_VOLUME_MAY_ONLY_BYTES_LONG, "the name of a volume may only be %d bytes long"),
                        STORAGED_VOLNAME_MAX - 1);
                return NULL;
        }
        if (climbs(volname)) {
                (void) error_set_param(
                        err, -EINVAL, "volume",
                        MSG(INVALID_VOLUME_NAME_EMPTY, "invalid volume name '%s': it has an empty part, '.' or '..'"),
                        volname);
                return NULL;
        }
        return volname;
}

static bool take_base(Request *r, Slice *path)
{
        static const struct {
                const char *base;
                RequestFormat format;
        } bases[] = { { "/api2/json", REQUEST_JSON }, { "/api2/extjs", REQUEST_EXTJS } };

        for (size_t i = 0; i < sizeof(bases) / sizeof(bases[0]); i++) {
                size_t n = strlen(bases[i].base);

                if (path->len < n || memcmp(path->data, bases[i].base, n) != 0 ||
                    (path->len > n && path->data[n] != '/'))
                        continue;
                r->format = bases[i].format;
                *path = (Slice) { path->data + n, path->len - n };
                return true;
        }
        /* Prometheus looks for it at the top. */
        return path->len == strlen("/metrics") && memcmp(path->data, "/metrics", path->len) == 0;
}

/* 405 and 501 are about HTTP methods; all other statuses come from the error code. */
static void fail_route(Request *r, int code, const struct storaged_error *err)
{
        if (code == -EOPNOTSUPP && r->allow[0])
                fail(r, 405, err);
        else if (code == -ENOSYS)
                fail(r, 501, err);
        else
                request_fail(r, code, err);
}

/* Finds out which node has to answer: this one, or the one in to_node. */
static int request_find_node(Request *r, struct storaged_error *err)
{
        const char *node = request_get(r, "node");
        int n = node_locate(r->core, "node", node, err);

        if (n != NODE_E_OTHER)
                return n;
        /* A forwarded request is not forwarded again: no loops. */
        if (r->from_node || !r->core->links)
                return request_check_node(r, "node", node, err);
        r->to_node = node;
        return 0;
}

void request_on_passed_on(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err)
{
        struct storaged_error failure = STORAGED_ERROR_INIT;
        Request *r = userdata;
        char *copy;

        if ((err || status != 200) && r->stream_token[0] && r->stream_fd < 0) {
                int fd = stream_claim(r->core, r->stream_token);

                closep(&fd); /* the other node will not connect to it */
        }
        if (err) {
                request_fail(r, -EIO, err);
                return;
        }
        if (status == 200 && params_get_bool(&r->params, "download", false)) {
                request_reply_log_file(r, body, len); /* the other node's headers are not forwarded */
                return;
        }
        copy = malloc(len + 1);
        if (!copy) {
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        (void) memcpy(copy, body, len);
        copy[len] = '\0';
        if (status == 200 && r->stream_fd >= 0 &&
            stream_send(r->core, r->to_node, r->stream_token, r->stream_fd, &failure) >= 0)
                r->stream_fd = -EBADF;
        else if (failure.code)
                log_warning("%s", failure.text); /* the task on the other node sees the end of its stream */
        log_debug("%s %.*s: %d from node '%s', %zu bytes", r->method, path_length(r), r->target, status, r->to_node,
                  len);
        request_finish(r, status, copy, len);
}

static void request_pass_on(Request *r, const char *content_type)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        LinkCall call = { .node = r->to_node,
                          .method = r->method,
                          .target = r->target,
                          .user = r->user,
                          .content_type = content_type,
                          .body = r->input.data,
                          .len = r->input.len };
        int n;

        r->is_dispatched = true;
        n = links_pass_on(r->core->links, &call, request_on_passed_on, request_ref(r), &err);
        if (n < 0)
                request_fail(r, n, &err);
}

void request_begin(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        RouteMatch match = { 0 };
        Slice path, query;
        int n;

        http_split_target(r->target, &path, &query);
        if (!take_base(r, &path)) {
                request_fail_status(r, 404, NULL, "Path '%.*s' not found: the API starts at /api2/json",
                                    path.len < 512 ? (int) path.len : 512, path.data);
                return;
        }
        n = route_find(r->method, path, &r->params, &match, &err);
        r->route = match.route;
        if (!caller_admit(r))
                return;
        (void) memcpy(r->allow, match.allow, sizeof(r->allow));
        if (n < 0) {
                fail_route(r, n, &err);
                return;
        }
        /* Forwarded parameters are in the strict form, except the fields of an upload. */
        r->params.is_lenient = r->is_https || (r->from_node && (r->route->flags & ROUTE_UPLOAD));
        r->params.n_path = r->params.n;
        if (r->from_node)
                links_pass_fault(r->method, r->target, false);
        n = r->is_internal ? 0 : permission_check_path(r, &err);
        if (n >= 0 && request_get(r, "node"))
                n = request_find_node(r, &err);
        if (n >= 0 && (!r->to_node || r->is_https || (r->route->flags & ROUTE_RELAY)))
                n = params_add_form(&r->params, query.data, query.len, &err);
        if (n < 0)
                request_fail(r, n, &err);
}

size_t request_get_body_max(const Request *r)
{
        if (r->route && (r->route->flags & ROUTE_LARGE) && str_eq(r->user, "root@pam"))
                return REQUEST_LARGE_BODY_MAX;
        return r->user ? REQUEST_BODY_MAX : REQUEST_ANONYMOUS_BODY_MAX;
}

int request_feed(Request *r, const char *data, size_t len)
{
        if (r->is_done)
                return 0;
        if (r->input.len + len > request_get_body_max(r)) {
                request_fail_status(r, 413, NULL, "the body is larger than %zu bytes", request_get_body_max(r));
                return -EFBIG;
        }
        strbuf_add(&r->input, data, len);
        if (strbuf_error(&r->input) < 0) {
                request_fail(r, -ENOMEM, NULL);
                return -ENOMEM;
        }
        return 0;
}

/* False if the request was refused. */
static bool read_body(Request *r, const char *content_type)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int n = 0;

        if (r->upload)
                n = upload_finish(r->upload, &r->params, &err);
        else if (r->input.len == 0 || (r->route->flags & ROUTE_BYTES))
                return true;
        else if (!content_type || http_is_media_type(content_type, "application/x-www-form-urlencoded"))
                n = params_add_form(&r->params, r->input.data, r->input.len, &err);
        else if (http_is_media_type(content_type, "application/json"))
                n = params_add_json(&r->params, r->input.data, r->input.len, &err);
        else {
                request_fail_status(r, 415, NULL,
                                    "the Content-Type must be application/x-www-form-urlencoded or application/json");
                return false;
        }
        if (n < 0)
                request_fail(r, n, &err);
        return n >= 0;
}

/* route_find() has checked the parameters in the path; this checks the others. */
static int check_params(const Request *r, struct storaged_error *err)
{
        Params rest = PARAMS_INIT;
        size_t n_path = r->params.n_path;

        rest.items = r->params.items + n_path; /* the ones in the path come first */
        rest.n = r->params.n - n_path;
        return params_check(&rest, r->route->params, r->route->flags & ROUTE_ANY_PROPERTY, err);
}

/* Nodes speak the strict form of the socket, so the other node sees exactly the parameters that this one saw. */
static int encode_params(const Request *r, StrBuf *form)
{
        for (size_t i = r->params.n_path; i < r->params.n; i++)
                everywhere_add_param(form, r->params.items[i].name, r->params.items[i].value);
        return strbuf_error(form);
}

static int rewrite_query(Request *r)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        char *target;

        if (encode_params(r, &form) < 0 ||
            str_printf(&target, "%.*s?%s", path_length(r), r->target, form.data ? form.data : "") < 0)
                return -ENOMEM;
        free(r->target);
        r->target = target;
        return 0;
}

static void request_pass_on_strict(Request *r, const char *content_type)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int n;

        if (!read_body(r, content_type))
                return;
        strbuf_deinit(&r->input);
        r->target[path_length(r)] = '\0';
        n = check_params(r, &err);
        if (n >= 0)
                n = encode_params(r, &r->input);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_pass_on(r, NULL);
}

void request_pass_on_stream(Request *r, const char *content_type, int fd, uint64_t length)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        LinkCall call = { .node = r->to_node,
                          .method = r->method,
                          .user = r->user,
                          .content_type = content_type,
                          .has_body_fd = true,
                          .body_fd = fd,
                          .stream_len = length };
        int n = r->is_https ? rewrite_query(r) : 0;

        if (n >= 0) {
                call.target = r->target;
                r->is_dispatched = true;
                n = links_pass_on(r->core->links, &call, request_on_passed_on, request_ref(r), &err);
        }
        if (n >= 0)
                return;
        closep(&fd);
        request_fail(r, n, &err);
}

/* The same parameters, but `key` names this node and a token instead of the client's socket. */
static int rewrite_stream(Request *r, const char *key, StrBuf *form)
{
        for (size_t i = 0; i < r->params.n; i++) {
                const Param *p = &r->params.items[i];

                if (str_eq(p->name, "node") || str_eq(p->name, "storage"))
                        continue;
                strbuf_addf(form, "%s%s=", form->len > 0 ? "&" : "", p->name);
                if (str_eq(p->name, key))
                        strbuf_addf(form, "node%%3A%%2F%%2F%s%%2F%s", r->core->node, r->stream_token);
                else
                        everywhere_encode(form, p->value);
        }
        return strbuf_error(form);
}

static int connect_client(Request *r, const char *key, struct storaged_error *err)
{
        const char *path = str_skip(request_get(r, key), "unix://");
        int n;

        if (!path || path[0] != '/')
                return error_set_param(err, -EINVAL, key, "must be unix:// followed by the absolute path of a socket");
        n = stream_connect(path, &r->stream_fd, err);
        if (n < 0)
                return n;
        stream_make_token(r->stream_token);
        if (!str_eq(key, "to"))
                return 0;
        n = stream_offer(r->core, r->stream_token, r->stream_fd);
        if (n < 0)
                return error_set(err, n, "can't accept a stream: %s", strerror(-n));
        r->stream_fd = -EBADF;
        return 0;
}

/* An export or import on another node for a local client: this node connects the two. */
static void request_bridge(Request *r, const char *content_type)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *key;
        int n;

        if (!read_body(r, content_type))
                return;
        n = check_params(r, &err);
        key = request_get(r, "to") ? "to" : "from";
        if (n >= 0)
                n = connect_client(r, key, &err);
        if (n >= 0 && rewrite_stream(r, key, &form) < 0)
                n = error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (n < 0) {
                request_fail(r, n, &err);
                return;
        }
        strbuf_deinit(&r->input);
        r->input = form;
        form = STRBUF_INIT;
        request_pass_on(r, NULL);
}

/* Who has just edited a file expects it to be used. The lists of storages, which clients poll, depend on only one. */
static void freshen(const Request *r)
{
        if (r->is_https && !r->to_node && str_eq(r->method, "GET") && str_ends_with(r->route->path, "/storage"))
                daemon_freshen_storages(r->core);
        else
                daemon_freshen(r->core);
}

static void permit_and_handle(void *request, const Reply *reply, const struct storaged_error *failure)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Request *r = request;
        int n = failure ? failure->code : r->is_internal ? 0 : permission_check(r, &err);

        (void) reply;
        if (n < 0)
                request_fail(r, n, failure ?: &err);
        else if (r->route->handler)
                r->route->handler(r);
        else
                request_begin_job(r);
}

void request_dispatch(Request *r, const char *content_type)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int n;

        if (r->is_done || r->is_dispatched)
                return;
        if (!r->is_internal) /* core may be walking the members or the storages */
                freshen(r);
        if (r->to_node && (r->route->flags & ROUTE_HERE)) {
                request_bridge(r, content_type);
                return;
        }
        if (r->to_node && !(r->route->flags & ROUTE_RELAY)) {
                if (r->is_https && !(r->route->flags & ROUTE_BYTES))
                        request_pass_on_strict(r, content_type);
                else
                        request_pass_on(r, content_type);
                return;
        }
        if (!read_body(r, content_type))
                return;
        if (!(r->route->flags & ROUTE_BYTES))
                strbuf_deinit(&r->input);
        n = !r->is_internal && strstr(r->route->path, "storage") ? config_check_known(r->core, &err) : 0;
        if (n >= 0)
                n = check_params(r, &err);
        if (n < 0) {
                request_fail(r, n, &err);
                return;
        }
        r->is_dispatched = true;
        if (MODULE_HOOK(find_disk_owners))
                MODULE_HOOK(find_disk_owners)(request_ref(r), permit_and_handle);
        else
                permit_and_handle(request_ref(r), NULL, NULL);
}
