/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An exchange is one HTTP request on one connection:
 *
 *   NEW --headers--> READING --body whole--> RUNNING --answered at once--> DONE
 *                                               \--waits for core--> SUSPENDED --answered--> (resumed) DONE
 *
 * While the connection is suspended, the library neither reads it nor counts its timeout. The Request has its own
 * reference count, because core may answer after the connection was closed. If a request is refused while its body
 * arrives, the library can only answer after the body; but see response_refuse().
 */
#include "api/http/exchange.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "api/http/response.h"
#include "api/http/upload.h"
#include "api/routes/volume-api.h"
#include "api/http/web.h"
#include "base/clock.h"
#include "base/parse.h"
#include "base/str.h"
#include "core/nodes/links.h"
#include "wire/network.h"

#define POST_BUFFER 16384u
#define STREAM_TIMEOUT_SEC 900u
#define UPLOAD_TIMEOUT_SEC 60u
#define DISCARD_MAX (64u << 20) /* of a refused body that is not an upload */
#define PIECE_SIZE 16384u       /* of a body: each has its own deadline (api/http/connection.c) */

int exchange_new(Exchange **ret, Core *core, struct MHD_Connection *connection, const char *target)
{
        AUTO(exchange_freep) Exchange *x = calloc(1, sizeof(*x));

        if (!x)
                return -ENOMEM;
        *x = (Exchange) { .core = core, .connection = connection, .sink_fd = -EBADF, .progress_usec = now_usec() };
        x->target = strdup(target);
        x->target_end = (uintptr_t) target + strlen(target);
        if (!x->target)
                return -ENOMEM;
        *ret = TAKE(x);
        return 0;
}

Exchange *exchange_free(Exchange *x)
{
        if (!x)
                return NULL;
        (void) sd_event_source_disable_unref(x->sink_io);
        closep(&x->sink_fd);
        if (x->post)
                (void) MHD_destroy_post_processor(x->post);
        if (x->request)
                request_detach(x->request);
        (void) request_unref(x->request);
        free(x->target);
        free(x);
        return NULL;
}

static void exchange_resume(Exchange *x)
{
        x->state = EXCHANGE_DONE;
        x->progress_usec = now_usec();
        MHD_resume_connection(x->connection);
        x->on_resumed(x->userdata);
}

void exchange_block(Exchange *x)
{
        x->is_blocked = true;
        MHD_suspend_connection(x->connection);
}

static void exchange_unblock(void *userdata)
{
        Exchange *x = userdata;

        if (!x->is_blocked)
                return;
        x->is_blocked = false;
        x->progress_usec = now_usec();
        if (x->sink_io)
                (void) sd_event_source_set_enabled(x->sink_io, SD_EVENT_OFF);
        MHD_resume_connection(x->connection);
        x->on_resumed(x->userdata);
}

static void exchange_on_done(Request *r, void *userdata)
{
        Exchange *x = userdata;

        (void) r;
        exchange_unblock(x);                /* refused while the body arrives: the rest is discarded */
        if (x->state == EXCHANGE_SUSPENDED) /* else the handler has answered, and its caller continues */
                exchange_resume(x);
}

void exchange_close(Exchange *x)
{
        x->is_closing = true;
        exchange_unblock(x);
        if (x->state == EXCHANGE_SUSPENDED)
                exchange_resume(x);
}

/* --- bodies */

static enum MHD_Result on_part(void *userdata, enum MHD_ValueKind kind, const char *name, const char *file_name,
                               const char *content_type, const char *encoding, const char *data, uint64_t offset,
                               size_t size)
{
        (void) kind;
        (void) content_type;
        (void) encoding;
        upload_take(userdata, name, file_name, data, offset, size);
        return MHD_YES;
}

static uint64_t announced_length(struct MHD_Connection *connection, const char *header)
{
        const char *text = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, header);
        uint64_t length;

        return text && parse_u64(text, &length) >= 0 ? length : 0;
}

static enum MHD_Result count_length(void *userdata, enum MHD_ValueKind kind, const char *name, const char *value)
{
        unsigned *n = userdata;

        (void) kind;
        (void) value;
        *n += strcasecmp(name, MHD_HTTP_HEADER_CONTENT_LENGTH) == 0 ||
              strcasecmp(name, MHD_HTTP_HEADER_TRANSFER_ENCODING) == 0;
        return MHD_YES;
}

/* With two lengths, a proxy and we might see different requests in the same bytes. */
static bool has_one_length(struct MHD_Connection *connection)
{
        unsigned n = 0;

        (void) MHD_get_connection_values(connection, MHD_HEADER_KIND, count_length, &n);
        return n <= 1;
}

/*
 * The library reads the header itself, and takes all that follows "boundary=" for the boundary. So the header is
 * rewritten where it lies, in the connection's buffer. It never grows.
 */
static void keep_only_boundary(char *type)
{
        AUTO(freep) char *boundary = NULL;

        if (http_get_parameter(type, "boundary", &boundary) >= 0)
                (void) snprintf(type, strlen(type) + 1, "multipart/form-data;boundary=%s", boundary);
}

static void exchange_begin_upload(Exchange *x)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *type = MHD_lookup_connection_value(x->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_TYPE);
        int r;

        if (!http_is_media_type(type, "multipart/form-data")) {
                request_fail_status(x->request, 415, NULL, "an upload's body must be multipart/form-data");
                return;
        }
        r = content_begin_upload(
                x->request,
                announced_length(x->connection, x->node ? REMOTE_LENGTH_HEADER : MHD_HTTP_HEADER_CONTENT_LENGTH), &err);
        if (r < 0) {
                request_fail(x->request, r, &err);
                return;
        }
        if (x->node) /* the other node sends at its client's pace; the deadline for each piece still applies */
                (void) MHD_set_connection_option(x->connection, MHD_CONNECTION_OPTION_TIMEOUT, UPLOAD_TIMEOUT_SEC);
        keep_only_boundary((char *) type);
        x->post = MHD_create_post_processor(x->connection, POST_BUFFER, on_part, x->request->upload);
        if (!x->post)
                request_fail_status(x->request, 400, NULL, "the body's Content-Type has no usable boundary");
}

/* Returns how much was taken. The library keeps the rest and stops reading from the sender. */
static size_t exchange_feed_upload(Exchange *x, const char *data, size_t len)
{
        Request *r = x->request;

        if (upload_is_full(r->upload)) {
                exchange_block(x);
                return 0;
        }
        if (MHD_post_process(x->post, data, len) != MHD_YES)
                upload_fail(r->upload, -EINVAL, NULL, "the body is not well-formed multipart/form-data");
        if (!upload_get_error(r->upload) || r->format != REQUEST_JSON)
                return len;
        if (r->is_https) {
                request_fail(r, -EINVAL, upload_get_error(r->upload));
                (void) response_refuse(x);
        } else if (!x->node && announced_length(x->connection, MHD_HTTP_HEADER_CONTENT_LENGTH) > REQUEST_BODY_MAX) {
                request_fail(r, -EINVAL, upload_get_error(r->upload));
                response_refuse_local(x);
        }
        return len;
}

/* --- bodies that are forwarded as they arrive */

static int on_sink(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        (void) source;
        (void) fd;
        (void) events;
        exchange_unblock(userdata);
        return 0;
}

/* If the receiver is slow, the library keeps the rest and stops reading from the sender. */
static size_t exchange_flow(Exchange *x, const char *data, size_t len)
{
        ssize_t n = send(x->sink_fd, data, len, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (n < 0 && errno != EAGAIN && errno != EINTR) {
                closep(&x->sink_fd); /* the receiver has closed it, and knows why */
                x->sink_fd = -EBADF;
                return len;
        }
        if (n < 0)
                n = 0;
        if ((size_t) n < len) {
                exchange_block(x);
                (void) sd_event_source_set_enabled(x->sink_io, SD_EVENT_ON);
        }
        return (size_t) n;
}

static int exchange_open_sink(Exchange *x, int fd)
{
        int r = sd_event_add_io(x->core->event, &x->sink_io, fd, EPOLLOUT, on_sink, x);

        if (r >= 0)
                r = sd_event_source_set_enabled(x->sink_io, SD_EVENT_OFF);
        if (r < 0)
                return r;
        x->sink_fd = fd;
        (void) MHD_set_connection_option(x->connection, MHD_CONNECTION_OPTION_TIMEOUT, STREAM_TIMEOUT_SEC);
        return 0;
}

/* The stream of an export or import that runs on this node. */
static void exchange_begin_sink(Exchange *x)
{
        Request *r = x->request;
        int fd = r->from_node ? stream_claim(x->core, request_get(r, "token")) : -ENOENT;

        if (fd >= 0 && exchange_open_sink(x, fd) >= 0)
                return;
        closep(&fd);
        request_fail_status(r, 404, "token", "nothing on this node waits for this stream");
}

/* An upload for another node. */
static void exchange_begin_relay(Exchange *x)
{
        const char *type = MHD_lookup_connection_value(x->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_TYPE);
        int fds[2];

        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) < 0) {
                request_fail(x->request, -errno, NULL);
                return;
        }
        if (exchange_open_sink(x, fds[0]) < 0) {
                closep(&fds[0]);
                closep(&fds[1]);
                request_fail(x->request, -ENOMEM, NULL);
                return;
        }
        request_pass_on_stream(x->request, type, fds[1],
                               announced_length(x->connection, MHD_HTTP_HEADER_CONTENT_LENGTH));
}

static const char *get_header(void *userdata, const char *name)
{
        const Exchange *x = userdata;

        return MHD_lookup_connection_value(x->connection, MHD_HEADER_KIND, name);
}

/*
 * The request has its answer before its body. A short body is read, so that the connection can be used again. After an
 * error on the HTTPS port a long one is read, too, for a while: closing would reset the connection and lose the error.
 */
static enum MHD_Result exchange_answer_early(Exchange *x, uint64_t length)
{
        if (response_refuse(x))
                return get_header(x, MHD_HTTP_HEADER_EXPECT) ? MHD_NO : MHD_YES;
        return length > REQUEST_BODY_MAX ? response_queue(x) : MHD_YES;
}

/* All headers have arrived. */
static enum MHD_Result exchange_begin(Exchange *x)
{
        Request *r = x->request;
        uint64_t length = announced_length(x->connection, MHD_HTTP_HEADER_CONTENT_LENGTH);

        if (!has_one_length(x->connection)) {
                x->is_last = true;
                request_fail_status(r, 400, NULL, "the request has more than one Content-Length or Transfer-Encoding");
        } else if (r->is_https && web_has_target(r->target)) {
                web_serve(r, x->web_dir);
        } else {
                request_begin(r);
        }
        if (!r->is_done && (r->route->flags & ROUTE_SINK))
                exchange_begin_sink(x);
        else if (!r->is_done && (r->route->flags & ROUTE_UPLOAD) && r->to_node)
                exchange_begin_relay(x);
        else if (!r->is_done && (r->route->flags & ROUTE_UPLOAD))
                exchange_begin_upload(x);
        else if (!r->is_done && length > request_get_body_max(r))
                request_fail_status(r, 413, NULL, "the body has %llu bytes, %zu are allowed",
                                    (unsigned long long) length, request_get_body_max(r));
        return r->is_done ? exchange_answer_early(x, length) : MHD_YES;
}

static enum MHD_Result exchange_feed(Exchange *x, const char *data, size_t *size)
{
        Request *r = x->request;
        size_t len = *size;

        *size = 0;
        x->piece += len;
        if (x->piece >= PIECE_SIZE) {
                x->piece = 0;
                x->progress_usec = now_usec();
        }
        if (x->is_closing && (x->sink_io || x->post))
                return MHD_NO; /* it must not be suspended again */
        if (x->sink_fd >= 0 && !r->is_done) {
                *size = len - exchange_flow(x, data, len);
                return MHD_YES;
        }
        if (x->sink_io && !r->is_done)
                return MHD_YES; /* nobody receives it any more: the answer says why */
        if (x->post && !r->is_done) {
                *size = len - exchange_feed_upload(x, data, len);
                return MHD_YES;
        }
        if (r->is_done)
                x->discarded += len;
        else
                (void) request_feed(r, data, len); /* an error is kept in the request */
        if (response_refuse(x) && r->user)
                return MHD_YES; /* until the deadline: many clients only read when they have sent everything */
        return x->discarded > DISCARD_MAX ? MHD_NO : MHD_YES;
}

static void exchange_end_upload(Exchange *x)
{
        /* MHD_NO: the closing boundary is missing. */
        if (MHD_destroy_post_processor(TAKE(x->post)) != MHD_YES)
                upload_fail(x->request->upload, -EINVAL, NULL, "the body is not well-formed multipart/form-data");
}

static enum MHD_Result exchange_run(Exchange *x)
{
        x->state = EXCHANGE_RUNNING;
        x->sink_io = sd_event_source_disable_unref(x->sink_io);
        closep(&x->sink_fd); /* the end of the stream */
        x->sink_fd = -EBADF;
        if (x->post)
                exchange_end_upload(x);
        if (!x->is_closing)
                request_dispatch(x->request, MHD_lookup_connection_value(x->connection, MHD_HEADER_KIND,
                                                                         MHD_HTTP_HEADER_CONTENT_TYPE));
        if (x->is_closing || x->request->is_done)
                return response_queue(x);
        x->state = EXCHANGE_SUSPENDED;
        MHD_suspend_connection(x->connection);
        return MHD_YES;
}

/* --- steps */

/* The library ends strings at a NUL byte, which would hide the rest of the target. */
static bool target_is_whole(const Exchange *x, const char *version)
{
        return !version[0] || (uintptr_t) version == x->target_end + 1;
}

static enum MHD_Result add_hop(void *userdata, enum MHD_ValueKind kind, const char *name, const char *value)
{
        (void) kind;
        if (strcasecmp(name, "X-Forwarded-For") == 0)
                strbuf_addf(userdata, ",%s", value ? value : "");
        return MHD_YES;
}

/* HAProxy adds a line of its own after those that the caller has sent. */
static int find_caller(Exchange *x)
{
        AUTO(strbuf_deinit) StrBuf chain = STRBUF_INIT;

        (void) MHD_get_connection_values(x->connection, MHD_HEADER_KIND, add_hop, &chain);
        if (strbuf_error(&chain) >= 0 && chain.data)
                network_follow_proxies(x->proxies, chain.data, x->request->address);
        return strbuf_error(&chain);
}

static enum MHD_Result exchange_start(Exchange *x, const char *method, const char *version)
{
        Request *r;

        if (x->web_dir)
                http_merge_slashes(x->target);
        if (request_new(&r, x->core, method, x->target) < 0)
                return MHD_NO;
        x->request = r;
        x->state = EXCHANGE_READING;
        r->user = x->user;
        r->from_node = r->node_copy = x->node ? strdup(x->node) : NULL;
        if (x->node && !r->from_node)
                return MHD_NO;
        r->is_https = x->web_dir != NULL;
        (void) snprintf(r->address, sizeof(r->address), "%s", x->address);
        if (x->proxies && find_caller(x) < 0)
                return MHD_NO;
        r->get_header = get_header;
        r->on_wake = exchange_unblock;
        r->on_done = exchange_on_done;
        r->userdata = x;
        if (target_is_whole(x, version))
                return exchange_begin(x);
        request_fail_status(x->request, 400, NULL, "the target of the request contains a NUL byte");
        return MHD_YES;
}

enum MHD_Result exchange_step(Exchange *x, const char *method, const char *version, const char *data, size_t *size)
{
        switch (x->state) {
        case EXCHANGE_NEW:
                return exchange_start(x, method, version);
        case EXCHANGE_READING:
                return *size > 0 ? exchange_feed(x, data, size) : exchange_run(x);
        case EXCHANGE_DONE:
                if (*size == 0)
                        return response_queue(x);
                *size = 0; /* answered before the end of the body */
                return MHD_YES;
        case EXCHANGE_RUNNING:
        case EXCHANGE_SUSPENDED:
                break;
        }
        return MHD_NO; /* the library does not call in these states */
}
