/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends a volume to the client as an HTTP download.
 *
 * The volume is exported in the stream format raw+size. The first 8 bytes of that stream are the size, which becomes
 * the Content-Length. A failure before they arrive is sent as an ordinary error. After a later failure, the client
 * notices that the body is too short.
 *
 * If the volume is on another node, this node registers a socket for the data under a token (core/nodes/stream.h). It
 * then repeats the request on the other node in the caller's name, and passes the token as the data's destination.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>

#include "api/routes/volume-api.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/links.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define BYTES_TYPE "application/octet-stream"

/* The state of one download. It is freed when the export has ended and the client has its answer. */
typedef struct Download {
        Core *core;
        Request *request; /* NULL once answered */
        char *filename;
        int fd;
        sd_event_source *io;
        uint8_t size[8];
        size_t n_read;
        bool is_exported;
        char token[STREAM_TOKEN_SIZE];
} Download;

/* Stops reading the stream; the caller answers the request. */
static Request *download_take_request(Download *d)
{
        d->io = sd_event_source_disable_unref(d->io);
        return TAKE(d->request);
}

static void download_free(Download *d)
{
        int unclaimed = stream_claim(d->core, d->token);

        closep(&unclaimed);
        (void) sd_event_source_disable_unref(d->io);
        closep(&d->fd);
        free(d->filename);
        free(d);
}

static void begin_answer(Download *d)
{
        Request *r = download_take_request(d);
        uint64_t size;

        (void) memcpy(&size, d->size, sizeof(size));
        request_name_attachment(r, d->filename);
        request_reply_fd(r, BYTES_TYPE, TAKE_FD(d->fd), le64toh(size));
}

static void download_finish_if_done(Download *d)
{
        if (d->is_exported && d->request && !d->io)
                request_fail_status(download_take_request(d), 500, NULL,
                                    MSG(EXPORT_SENT_NO_DATA, "the export of '%s' sent no data"), d->filename);
        if (d->is_exported && !d->request)
                download_free(d);
}

static int on_readable(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        Download *d = userdata;
        ssize_t n = read(fd, d->size + d->n_read, sizeof(d->size) - d->n_read);

        (void) source, (void) events;
        if (n > 0)
                d->n_read += (size_t) n;
        else if (n == 0 || errno != EAGAIN)
                d->io = sd_event_source_disable_unref(d->io); /* the export will report the error */
        if (d->n_read == sizeof(d->size))
                begin_answer(d);
        download_finish_if_done(d);
        return 0;
}

static void on_exported(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Download *d = userdata;

        (void) reply;
        d->is_exported = true;
        if (err && d->request)
                request_fail(download_take_request(d), -EIO, err);
        download_finish_if_done(d);
}

static void on_exported_there(void *userdata, int status, const char *body, size_t len,
                              const struct storaged_error *err)
{
        Download *d = userdata;

        if (!err && status != 200 && d->request)
                request_on_passed_on(download_take_request(d), status, body, len, NULL);
        on_exported(d, NULL, err);
}

/* Exports the volume on this node. The data goes to the stream `to`, or else to *fd, whose ownership may be taken. */
static void export_here(Request *r, const char *volname, const char *to, int *fd, reply_fn fn, void *userdata)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("format", "raw+size"), J_STRING("to", to));
        VolumeCall call = { .op = VOLUME_EXPORT,
                            .storage = request_get(r, "storage"),
                            .volname = volname,
                            .args = args,
                            .user = r->user,
                            .is_sync = true,
                            .stream_fd = fd };

        volume_call(r->core, &call, fn, userdata);
}

/*
 * Asks the node that has the volume to export it into *fd. Takes ownership of *fd once it is registered as a stream to
 * which that node can connect.
 */
static int export_there(Download *d, int *fd, struct storaged_error *err)
{
        const Request *r = d->request;
        AUTO(strbuf_deinit) StrBuf target = STRBUF_INIT;
        LinkCall call = { .node = r->to_node, .method = "GET", .user = r->user };

        stream_make_token(d->token);
        strbuf_addf(&target, "/api2/json/nodes/%s/storage/%s/download?stream=%s", r->to_node, request_get(r, "storage"),
                    d->token);
        everywhere_add_param(&target, "volume", request_get(r, "volume"));
        TRY(fcntl(*fd, F_SETFL, O_NONBLOCK) < 0 ? -errno : strbuf_error(&target));
        TRY(stream_offer(d->core, d->token, *fd));
        *fd = -EBADF;
        call.target = target.data;
        return links_pass_on(d->core->links, &call, on_exported_there, d, err);
}

/*
 * Chooses the file name of a download. A guest's disk ends in .raw, because it is sent as the guest sees it, whatever
 * its format on the storage.
 */
static int name_file(const Request *r, const char *volname, char **ret, struct storaged_error *err)
{
        AUTO(freep) char *volid = NULL;
        AUTO(freep) char *name = NULL;
        AUTO_JSON *info = NULL;
        char *dot;

        volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        TRY(volume_info(r->core, volid, &info, err));
        TRY(http_normalize_filename(volname, &name));
        if (!str_eq(json_get_string(info, "vtype"), "images")) {
                *ret = xasprintf("%s", name);
                return 0;
        }
        dot = strrchr(name, '.');
        if (dot && str_eq(dot + 1, json_get_string(info, "format")))
                *dot = '\0';
        *ret = xasprintf("%s.raw", name);
        return 0;
}

static int download_start(Download *d, const char *volname, struct storaged_error *err)
{
        AUTO(closep) int other_end = -EBADF;
        Request *r = d->request;

        TRY(name_file(r, volname, &d->filename, err));
        TRY(stream_pair(&other_end, &d->fd));
        TRY(sd_event_add_io(r->core->event, &d->io, d->fd, EPOLLIN, on_readable, d));
        if (r->to_node)
                return export_there(d, &other_end, err);
        export_here(r, volname, NULL, &other_end, on_exported, d);
        return 0;
}

static int send_to_client(Request *r, const char *volname, struct storaged_error *err)
{
        Download *d = xcalloc(1, sizeof(*d));
        int n;

        *d = (Download) { .core = r->core, .request = r, .fd = -EBADF };
        n = download_start(d, volname, err);
        if (n < 0)
                download_free(d);
        return n;
}

static int send_to_node(Request *r, const char *volname, struct storaged_error *err)
{
        AUTO(freep) char *to = NULL;

        if (!r->from_node)
                return error_set_param(
                        err, -EINVAL, "stream",
                        MSG(ONLY_NODES_CLUSTER_MAY_GIVE, "only nodes of the cluster may give this parameter"));
        if (!request_get(r, "stream"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(SEND_REQUEST_NODE_DIRECTLY, "send this request to node '%s' directly"),
                                 r->core->node);
        to = xasprintf("node://%s/%s", r->from_node, request_get(r, "stream"));
        export_here(r, volname, to, NULL, request_on_reply, r);
        return 0;
}

static void download(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &err);
        int n = -EINVAL;

        if (volname)
                n = r->from_node || request_get(r, "stream") ? send_to_node(r, volname, &err)
                                                             : send_to_client(r, volname, &err);
        if (n < 0)
                request_fail(r, n, &err);
}

static const ParamSpec download_params[] = {
        VOLUME_PARAM,
        { .name = "stream",
          .type = PARAM_NAME,
          .max_length = STREAM_TOKEN_SIZE - 1,
          .description = "Between nodes only." },
        { 0 },
};

const Route download_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/download", download_params, ROUTE_RELAY,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "The content of a volume; a guest's disk as a raw image.", .handler = download },
        { 0 },
};
