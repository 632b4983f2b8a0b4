/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers that are not JSON in the API's envelope: documents, files and streams. */
#include "api/request.h"
#include "base/alloc.h"

#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

typedef struct FdStream {
        Request *request;
        int fd;
        sd_event_source *io; /* created only when a read would block, because regular files can't be polled */
} FdStream;

int request_add_header(Request *r, const char *name, const char *value)
{
        if (str_has_control(name) || str_has_control(value))
                return -EINVAL;
        strlist_append(&r->headers, name);
        strlist_append(&r->headers, value);
        return 0;
}

void request_reply_raw(Request *r, int status, const char *content_type, const void *data, size_t len)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_add(&b, data, len);
        if (strbuf_error(&b) < 0 || (content_type && request_add_header(r, "Content-Type", content_type) < 0)) {
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        r->is_raw = true;
        request_finish(r, status, strbuf_take(&b), len);
}

void request_name_attachment(Request *r, const char *name)
{
        AUTO(freep) char *value = xasprintf("attachment; filename=\"%s\"", name);

        (void) request_add_header(r, "Content-Disposition", value); /* without it the browser picks a name */
}

void request_reply_log_file(Request *r, const char *text, size_t len)
{
        request_name_attachment(r, "task.log");
        request_reply_raw(r, 200, "text/plain;charset=UTF-8", text, len);
}

bool request_is_unchanged(Request *r, const char *etag)
{
        const char *known = request_header(r, "If-None-Match");

        (void) request_add_header(r, "ETag", etag); /* without these headers, the client just asks again */
        (void) request_add_header(r, "Cache-Control", "no-cache");
        if (!known || !strstr(known, etag))
                return false;
        request_reply_raw(r, 304, NULL, "", 0);
        return true;
}

void request_reply_stream(Request *r, const char *content_type, const RequestStream *stream)
{
        int n = r->on_wake ? request_add_header(r, "Content-Type", content_type) : -EOPNOTSUPP;

        if (n < 0) {
                stream->end(stream->userdata);
                request_fail(r, n, NULL);
                return;
        }
        r->is_raw = true;
        r->stream = *stream;
        request_finish(r, 200, NULL, 0);
}

void request_wake_stream(Request *r)
{
        if (r->on_wake)
                r->on_wake(r->userdata);
}

void request_detach(Request *r)
{
        RequestStream stream = r->stream;

        r->get_header = NULL;
        r->on_wake = NULL;
        r->on_done = NULL;
        r->stream = (RequestStream) { 0 };
        if (stream.end)
                stream.end(stream.userdata);
}

static int on_readable(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        (void) source, (void) fd, (void) events;
        request_wake_stream(userdata);
        return 0;
}

static ssize_t fd_read(void *userdata, char *buf, size_t size)
{
        FdStream *s = userdata;
        ssize_t n = read(s->fd, buf, size);
        int r = 0;

        if (n >= 0 || errno != EAGAIN)
                return n < 0 ? -errno : n;
        if (!s->io)
                r = sd_event_add_io(s->request->core->event, &s->io, s->fd, EPOLLIN, on_readable, s->request);
        if (r >= 0)
                r = sd_event_source_set_enabled(s->io, SD_EVENT_ONESHOT);
        if (r < 0)
                return r;
        return -EAGAIN;
}

static void fd_end(void *userdata)
{
        FdStream *s = userdata;

        (void) sd_event_source_disable_unref(s->io);
        closep(&s->fd);
        free(s);
}

void request_reply_fd(Request *r, const char *content_type, int fd, uint64_t length)
{
        FdStream *s = malloc(sizeof(*s));

        if (!s) {
                closep(&fd);
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        *s = (FdStream) { .request = r, .fd = fd };
        request_reply_stream(r, content_type,
                             &(RequestStream) { .read = fd_read, .end = fd_end, .userdata = s, .length = length });
}
