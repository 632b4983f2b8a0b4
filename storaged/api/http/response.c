/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends HTTP responses: adds their headers, compresses their bodies, and streams them.
 *
 * Errors on the HTTPS port are written directly to the TLS session, because libmicrohttpd has no way to set the reason
 * phrase. The connection is closed after such an error, as Proxmox VE does.
 */
#include "api/http/response.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <zlib.h>
#include <sys/socket.h>

#include "api/http/refusal.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/message.h"

#define GZIP_MIN 1024u
#define GZIP_MAX (8u << 20)   /* compressing a larger body would hold up the event loop */
#define GZIP_WINDOW (16 + 13) /* the gzip format with an 8 KiB window, enough to find what a list's rows repeat */
#define GZIP_MEMORY_LEVEL 6
#define BLOCK_SIZE 16384u       /* one TLS record */
#define CHUNKED_BLOCK_SIZE 256u /* only used for HTTP/1.0: chunks are built in the connection's own memory */

static bool has_header(const Request *r, const char *name)
{
        for (size_t i = 0; i < r->headers.n; i += 2)
                if (strcasecmp(r->headers.items[i], name) == 0)
                        return true;
        return false;
}

/*
 * Compresses the answer with gzip, but only for GET. Other answers may have a secret beside text from the request,
 * which their compressed size would give away.
 */
static bool compress_body(Request *r)
{
        z_stream z = { .next_in = (Bytef *) r->body, .avail_in = (uInt) r->body_len, .avail_out = (uInt) r->body_len };
        AUTO(freep) char *packed = NULL;
        int n;

        if (r->body_len <= GZIP_MIN || r->body_len > GZIP_MAX || !str_eq(r->method, "GET"))
                return false;
        if (!http_accepts_encoding(request_header(r, MHD_HTTP_HEADER_ACCEPT_ENCODING), "gzip") ||
            has_header(r, MHD_HTTP_HEADER_CONTENT_ENCODING))
                return false;
        packed = malloc(r->body_len);
        if (!packed ||
            deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW, GZIP_MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK)
                return false;
        z.next_out = (Bytef *) packed;
        n = deflate(&z, Z_FINISH);
        (void) deflateEnd(&z);
        if (n != Z_STREAM_END)
                return false; /* the body would not get smaller */
        free(r->body);
        r->body = TAKE(packed);
        r->body_len = z.total_out;
        return true;
}

/*
 * Adds an ETag, and returns whether the client has this answer already. The tag is weak because it stands for the
 * compressed body, too.
 */
static bool is_unchanged(Request *r)
{
        char digest[DIGEST_SHA1_HEX], etag[DIGEST_SHA1_HEX + 4];
        const bool has_etag = r->route && (r->route->flags & ROUTE_ETAG);
        const char *known;

        if (!r->is_https || r->status != 200 || !has_etag)
                return false;
        digest_sha1_hex(r->body, r->body_len, digest);
        (void) snprintf(etag, sizeof(etag), "W/\"%s\"", digest);
        /* If these headers can't be added, the client just asks again. */
        (void) request_add_header(r, MHD_HTTP_HEADER_ETAG, etag);
        (void) request_add_header(r, MHD_HTTP_HEADER_CACHE_CONTROL, "private, no-cache");
        known = request_header(r, MHD_HTTP_HEADER_IF_NONE_MATCH);
        return known && strstr(known, digest);
}

static ssize_t on_read(void *userdata, uint64_t offset, char *buf, size_t size)
{
        Exchange *x = userdata;
        const RequestStream *s = &x->request->stream;
        ssize_t n;

        (void) offset;
        if (x->is_closing)
                return s->is_endless ? MHD_CONTENT_READER_END_OF_STREAM : MHD_CONTENT_READER_END_WITH_ERROR;
        n = s->read(s->userdata, buf, size);
        if (n == -EAGAIN) {
                exchange_block(x);
                return 0;
        }
        if (n > 0)
                return n;
        return n == 0 ? MHD_CONTENT_READER_END_OF_STREAM : MHD_CONTENT_READER_END_WITH_ERROR;
}

/* Makes a response that takes ownership of `body`, which may be NULL. */
static struct MHD_Response *from_buffer(char *body, size_t len)
{
        struct MHD_Response *response = MHD_create_response_from_buffer(body ? len : 0, body, MHD_RESPMEM_MUST_FREE);

        if (!response)
                free(body);
        return response;
}

static bool add_headers(const Exchange *x, struct MHD_Response *response, bool is_packed)
{
        const Request *r = x->request;
        const struct {
                bool is_wanted;
                const char *name, *value;
        } rows[] = {
                { !r->is_raw || x->is_closing, MHD_HTTP_HEADER_CONTENT_TYPE, REQUEST_JSON_TYPE },
                { !has_header(r, MHD_HTTP_HEADER_CACHE_CONTROL), MHD_HTTP_HEADER_CACHE_CONTROL, "no-store" },
                { x->is_last, MHD_HTTP_HEADER_CONNECTION, "close" },
                { r->status == 405 && r->allow[0], MHD_HTTP_HEADER_ALLOW, r->allow },
                { r->is_https, "X-Content-Type-Options", "nosniff" },
                { is_packed, MHD_HTTP_HEADER_CONTENT_ENCODING, "gzip" },
                { is_packed, MHD_HTTP_HEADER_VARY, MHD_HTTP_HEADER_ACCEPT_ENCODING },
        };

        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
                if (rows[i].is_wanted && MHD_add_response_header(response, rows[i].name, rows[i].value) != MHD_YES)
                        return false;
        for (size_t i = 0; !x->is_closing && i < r->headers.n; i += 2)
                if (MHD_add_response_header(response, r->headers.items[i], r->headers.items[i + 1]) != MHD_YES)
                        return false;
        return true;
}

static enum MHD_Result queue(const Exchange *x, int status, struct MHD_Response *response, bool is_packed)
{
        enum MHD_Result ok = MHD_NO;

        if (!response)
                return MHD_NO;
        if (add_headers(x, response, is_packed))
                ok = MHD_queue_response(x->connection, (unsigned) status, response);
        MHD_destroy_response(response);
        return ok;
}

static bool refuse(Exchange *x, Request *r)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        const union MHD_ConnectionInfo *info;

        if (refusal_translate(r, &text) < 0 || text.len == 0)
                return false;
        info = MHD_get_connection_info(x->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
        /*
         * Send the error response with a single call. It is one TLS record, which fits into the socket's buffer unless
         * the client has not read its earlier answers.
         */
        if (info)
                (void) gnutls_record_send(info->tls_session, text.data, text.len);
        x->refused_usec = now_usec();
        return true;
}

bool response_refuse(Exchange *x)
{
        Request *r = x->request;

        if (!r->is_https || !r->is_done || x->is_translated)
                return x->refused_usec != 0;
        x->is_translated = true;
        return refuse(x, r);
}

void response_refuse_local(Exchange *x)
{
        const union MHD_ConnectionInfo *info =
                MHD_get_connection_info(x->connection, MHD_CONNECTION_INFO_CONNECTION_FD);
        const Request *r = x->request;
        AUTO(freep) char *text = NULL;

        if (!info || !r->body)
                return;
        text = xasprintf("HTTP/1.1 %d %s\r\nConnection: close\r\nContent-Type: " REQUEST_JSON_TYPE
                         "\r\nContent-Length: %zu\r\n\r\n%s",
                         r->status, MHD_get_reason_phrase_for((unsigned) r->status), r->body_len, r->body);
        if (send(info->connect_fd, text, strlen(text), MSG_NOSIGNAL) > 0)
                x->refused_usec = now_usec();
}

/*
 * Answers with 503 because the daemon stops. A temporary Request carries the error, because the core may still answer
 * the real one.
 */
static enum MHD_Result queue_closing(Exchange *x)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Request r = { .method = x->request->method, .status = 503 };

        (void) error_set(&err, -EAGAIN,
                         MSG(STOPPING_TRY_AGAIN_WHEN_RUNS, "storaged is stopping: try again when it runs"));
        r.body = request_error_body(x->request->format, r.status, &err, &r.body_len);
        if (!x->request->is_https || !refuse(x, &r))
                return queue(x, r.status, from_buffer(r.body, r.body_len), false);
        free(r.body);
        return MHD_NO;
}

enum MHD_Result response_queue(Exchange *x)
{
        Request *r = x->request;
        uint64_t length = r->stream.length;
        bool is_packed;

        x->state = EXCHANGE_DONE;
        x->progress_usec = now_usec();
        if (response_refuse(x))
                return MHD_NO;
        if (x->is_closing)
                return queue_closing(x);
        /*
         * Close the connection after a chunked answer to HEAD. libmicrohttpd sends the last chunk even then, and the
         * client would take it for the next answer.
         */
        x->is_last |= r->stream.read && length == 0 && str_eq(r->method, "HEAD");
        if (r->stream.read)
                return queue(x, r->status,
                             MHD_create_response_from_callback(length > 0 ? length : MHD_SIZE_UNKNOWN,
                                                               length > 0 ? BLOCK_SIZE : CHUNKED_BLOCK_SIZE, on_read, x,
                                                               NULL),
                             false);
        if (is_unchanged(r))
                return queue(x, MHD_HTTP_NOT_MODIFIED, from_buffer(NULL, 0), false);
        is_packed = compress_body(r);
        x->has_body_ready = r->body_len > 0 && r->status == MHD_HTTP_OK && !str_eq(r->method, "HEAD");
        return queue(x, r->status, from_buffer(TAKE(r->body), r->body_len), is_packed);
}
