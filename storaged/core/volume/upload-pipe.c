/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends an uploaded file to the worker through a socket. Each piece of data is preceded by its length (uint32_t), and a
 * length of 0 commits the file. That end marker lets the worker tell a complete file from a lost client, a wrong
 * checksum or a killed daemon, which all just close the socket.
 */
#include "core/volume/upload-pipe.h"

#include <errno.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/nodes/stream.h"
#include "core/volume/volume.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/*
 * Data is collected into pieces of this size, because HTTPS delivers only a few KiB at a time, and each piece costs the
 * worker a write.
 */
#define PIECE_SIZE (64u << 10)

/* The state of one upload. It is freed when the writer has released it and the task has ended. */
struct UploadPipe {
        sd_event_source *io; /* owns the socket */
        StrBuf piece;        /* the piece that is still being collected */
        StrBuf out;
        json_object *upid, *result;
        struct storaged_error err;
        bool is_full, is_broken, is_released, is_running, is_resumable;
        void (*on_space)(void *userdata);
        reply_fn on_result; /* optional: receives the task's result */
        void *userdata;
};

static void free_if_done(UploadPipe *p)
{
        if (!p->is_released || p->is_running)
                return;
        if (p->on_result && p->err.code < 0)
                p->on_result(p->userdata, NULL, &p->err);
        else if (p->on_result)
                p->on_result(p->userdata, &(Reply) { .data = p->result }, NULL);
        (void) sd_event_source_disable_unref(p->io);
        strbuf_deinit(&p->piece);
        strbuf_deinit(&p->out);
        (void) json_object_put(p->upid);
        (void) json_object_put(p->result);
        free(p);
}

UploadPipe *upload_pipe_free(UploadPipe *p)
{
        if (!p)
                return NULL;
        p->io = sd_event_source_disable_unref(p->io);
        p->is_released = true;
        free_if_done(p);
        return NULL;
}

static void flush(UploadPipe *p)
{
        ssize_t n = 0;

        if (!p->is_broken && strbuf_error(&p->piece) >= 0 && strbuf_error(&p->out) >= 0)
                n = send(sd_event_source_get_io_fd(p->io), p->out.data, p->out.len, MSG_NOSIGNAL);
        if (n > 0) {
                strbuf_remove(&p->out, 0, (size_t) n);
        } else if (n == 0 || errno != EAGAIN) {
                p->is_broken = true;
                (void) shutdown(sd_event_source_get_io_fd(p->io), SHUT_WR); /* the worker must not wait for more */
                strbuf_deinit(&p->out);
        }
        /* A broken pipe counts as full until the task ends, so that the writer waits for the task's error. */
        p->is_full = p->out.len > 0 || (p->is_broken && p->is_running);
        (void) sd_event_source_set_enabled(p->io, p->out.len > 0 ? SD_EVENT_ON : SD_EVENT_OFF);
}

static int on_writable(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        UploadPipe *p = userdata;

        (void) source, (void) fd, (void) events;
        flush(p);
        if (!p->is_full && !p->is_released)
                p->on_space(p->userdata);
        return 0;
}

static void end_piece(UploadPipe *p)
{
        uint32_t len = (uint32_t) p->piece.len;

        if (len == 0)
                return;
        strbuf_add(&p->out, &len, sizeof(len));
        strbuf_add(&p->out, p->piece.data, len);
        strbuf_remove(&p->piece, 0, len);
}

void upload_pipe_write(UploadPipe *p, const char *data, size_t len)
{
        if (len == 0 || p->is_broken)
                return;
        strbuf_add(&p->piece, data, len);
        if (p->piece.len < PIECE_SIZE)
                return;
        end_piece(p);
        if (!p->is_full)
                flush(p);
}

bool upload_pipe_is_full(const UploadPipe *p)
{
        return p->is_full;
}

const struct storaged_error *upload_pipe_get_refusal(const UploadPipe *p)
{
        if (p->is_resumable && p->err.code < 0)
                return &p->err;
        return p->err.code == -ENOSPC && str_eq(p->err.param, "size") ? &p->err : NULL;
}

void upload_pipe_commit(UploadPipe *p, bool is_sync, reply_fn fn, void *userdata)
{
        end_piece(p);
        strbuf_add(&p->out, &(uint32_t) { 0 }, sizeof(uint32_t));
        flush(p);
        if (!is_sync)
                fn(userdata, &(Reply) { .data = p->upid }, NULL);
        p->on_result = is_sync ? fn : NULL;
        p->userdata = userdata;
        p->is_released = true;
        free_if_done(p);
}

static void on_ended(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        UploadPipe *p = userdata;

        if (err)
                p->err = *err;
        else
                p->result = json_object_get(reply->data);
        p->is_running = false;
        if (p->is_broken && p->is_full && !p->is_released) {
                p->is_full = false;
                p->on_space(p->userdata);
        }
        free_if_done(p);
}

static int pipe_open(UploadPipe **ret, sd_event *event, int *ret_worker)
{
        AUTO(freep) UploadPipe *p = xcalloc(1, sizeof(*p));
        AUTO(closep) int fd = -EBADF;

        TRY(stream_pair(ret_worker, &fd));
        TRY(sd_event_add_io(event, &p->io, fd, EPOLLOUT, on_writable, p));
        (void) TAKE_FD(fd);
        (void) sd_event_source_set_io_fd_own(p->io, true); /* these can't fail for a live source */
        (void) sd_event_source_set_enabled(p->io, SD_EVENT_OFF);
        *ret = TAKE(p);
        return 0;
}

int upload_pipe_new(UploadPipe **ret, Core *c, const UploadPipeSpec *spec, struct storaged_error *err)
{
        AUTO(upload_pipe_freep) UploadPipe *p = NULL;
        AUTO_JSON *args = spec->partial ? json_object_get(spec->partial) : json_empty_object();
        AUTO(closep) int fd = -EBADF;
        VolumeCall call = {
                .op = VOLUME_UPLOAD, .storage = spec->storage, .args = args, .user = spec->user, .stream_fd = &fd
        };
        int r = pipe_open(&p, c->event, &fd);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_STREAM, "can't create a stream: %s"), strerror(-r));
        JSON_SET(args, J_STRING("content", spec->content), J_STRING("filename", spec->filename),
                 J_UINT("expected", spec->expected));
        p->is_resumable = spec->partial != NULL;
        p->on_space = spec->on_space;
        p->userdata = spec->userdata;
        p->is_running = true;
        /*
         * Always collect the task's result, because the client may still ask for it in a form field that follows the
         * file.
         */
        call.is_sync = true;
        call.upid = &p->upid;
        volume_call(c, &call, on_ended, p);
        if (!p->upid) {
                *err = p->err;
                return err->code < 0 ? err->code : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        *ret = TAKE(p);
        return 0;
}
