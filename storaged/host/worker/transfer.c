/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Transfers a disk's data for exports and imports.
 *
 * Other nodes, Proxmox VE, pipes and files get a stream: the size as 64 bits, little-endian, and then the data. If the
 * stream is a file, it is accessed at arbitrary offsets, so that holes are skipped.
 *
 * Between two workers of one node, the exporter instead offers direct access to the source. It sends the descriptor of
 * its file or device, or the socket of its qemu-nbd. The importer then reads the source itself, and answers when it is
 * done. Meanwhile the exporter keeps the volume active. If only the exporter can read the source, it does so at the
 * importer's request, into shared memory (disk-shared.c).
 */
#include "host/worker/transfer.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <storaged/cleanup.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "host/worker/clusters.h"
#include "host/worker/disk-shared.h"
#include "wire/json.h"
#include "wire/protocol/frame.h"

/* An invalid stream size, which announces that a struct Offer follows instead of the data. */
#define OFFER_MAGIC UINT64_MAX
/* where a qcow2 header has the offset, and then the length, of the backing file's name */
#define QCOW2_BACKING_OFFSET 8
#define POLL_MSEC 100
/*
 * How long the exporter waits for the importer to close the volume. This is less than the time after which a cancelled
 * worker is killed.
 */
#define RELEASE_MSEC 2000
#define FILE_GRAIN 4096u         /* the smallest hole in an exported file */
#define IMPORT_GRAIN (64u << 10) /* the smallest hole in an imported volume */
#define SOCKET_BUFFER (1 << 20)

typedef enum Answer {
        ANSWER_DONE = 'D',
        ANSWER_SERVE = 'S',
        ANSWER_SEND_PLAIN = 'P',
} Answer;

void transfer_init(Transfer *t, const struct storaged_host *host, const CopyControl *control)
{
        *t = (Transfer) { .host = host, .control = *control, .peer = -1, .offered_fd = -EBADF };
}

void transfer_reset(Transfer *t)
{
        CopyControl control = t->control;

        closep(&t->offered_fd);
        free(t->changed);
        transfer_init(t, t->host, &control);
}

static bool has_hung_up(int fd, int msec)
{
        return fd >= 0 && poll(&(struct pollfd) { .fd = fd, .events = POLLRDHUP }, 1, msec) > 0;
}

static int report(void *handle, uint64_t done, uint64_t total)
{
        const Transfer *t = handle;

        return has_hung_up(t->peer, 0) ? -EPIPE : t->control.report(t->control.handle, done, total);
}

int transfer_run(Transfer *t, Copy *c, struct storaged_error *err)
{
        uint64_t in_place;
        int r;

        c->control = (CopyControl) { report, t, t->control.rate };
        r = copy_run(c, err);
        if (r == -ECANCELED && has_hung_up(t->peer, 0))
                return error_set(
                        err, -EPIPE,
                        MSG(OTHER_END_STREAM_STOPPED, "the other end of the stream stopped after %" PRIu64 " bytes"),
                        c->failed_at);
        if (r >= 0 && c->offloaded > 0)
                t->host->log(t->host->handle, STORAGED_LOG_INFO, "the storage has copied %" PRIu64 " MiB itself",
                             howmany(c->offloaded, 1u << 20));
        in_place = c->source->n_in_place + (c->target ? c->target->n_in_place : 0);
        if (r >= 0 && in_place > 0)
                t->host->log(t->host->handle, STORAGED_LOG_INFO,
                             "%" PRIu64 " MiB were read or written directly in a qcow2 file",
                             howmany(in_place, 1u << 20));
        if (r >= 0 && c->hashed > 0)
                t->host->log(t->host->handle, STORAGED_LOG_INFO,
                             "the storage has computed the checksums of %" PRIu64 " MiB", howmany(c->hashed, 1u << 20));
        return r;
}

static int fail_cancelled(const struct storaged_stream *s, uint64_t done, struct storaged_error *err)
{
        return error_set(err, -ECANCELED,
                         "storage \"%s\": " MSG(STREAM_CANCELLED_AFTER_BYTES,
                                                "the stream was cancelled after %" PRIu64 " bytes"),
                         s->storage, done);
}

static int fail_send(const struct storaged_stream *s, int r, uint64_t done, struct storaged_error *err)
{
        if (r == -EPIPE || r == -ECONNRESET)
                return error_set(err, r,
                                 "storage \"%s\": " MSG(RECEIVER_STOPPED_AFTER_BYTES,
                                                        "the receiver stopped after %" PRIu64
                                                        " bytes of the stream: %s"),
                                 s->storage, done, strerror(-r));
        return error_set(err, r, MSG(CANNOT_WRITE_STREAM, "can't write the stream: %s"), strerror(-r));
}

static int fail_receive(const struct storaged_stream *s, int r, struct storaged_error *err)
{
        return error_set(err, r, "storage \"%s\": " MSG(CANT_READ_STREAM, "cannot read the stream: %s"), s->storage,
                         strerror(-r));
}

/* Returns the position in a stream that is a regular file, or -1. A file to be written must end at that position. */
static off_t get_file_position(int fd, bool is_written)
{
        off_t at = lseek(fd, 0, SEEK_CUR);
        struct stat st;

        if (at < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
                return -1;
        return is_written && (st.st_size > at || (fcntl(fd, F_GETFL) & O_APPEND)) ? -1 : at;
}

/* --- the exporting side: sending a disk, or offering direct access to it */

static int send_size(const struct storaged_stream *s, uint64_t bytes)
{
        bytes = htole64(bytes);
        return fs_write_all(s->fd, &bytes, sizeof(bytes));
}

static void digest_layers(json_object *top, char ret[static DIGEST_SHA1_HEX])
{
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;

        for (json_object *layer = top; layer; layer = json_get(layer, "backing")) {
                const char *name = json_get_string(json_get(layer, "file"), "filename");

                if (!name)
                        return;
                strbuf_add(&names, name, strlen(name) + 1);
        }
        if (top && strbuf_error(&names) >= 0)
                digest_sha1_hex(names.data, names.len, ret);
}

/*
 * Computes the digests that identify an image's chain of layers, from its qcow2 header. The name of a chain's top file
 * is enough to identify it, because QEMU finds the lower files through the headers.
 */
static void describe_by_header(const char *path, Offer *offer)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        AUTO(freep) char *header = aligned_alloc(DISK_ALIGNMENT, DISK_ALIGNMENT), *lower = NULL;
        AUTO(disk_close) Disk file = DISK_INIT;
        uint64_t at;
        uint32_t len;

        digest_sha1_hex(path, strlen(path), offer->layers);
        if (!header || fd < 0 || disk_open_fd(&file, path, fd, 0, NULL) < 0)
                return;
        if (file.ops->read(&file, header, DISK_ALIGNMENT, 0) < 0)
                return;
        memcpy(&at, header + QCOW2_BACKING_OFFSET, sizeof(at));
        memcpy(&len, header + QCOW2_BACKING_OFFSET + sizeof(at), sizeof(len));
        at = be64toh(at);
        len = be32toh(len);
        if (at == 0 || at >= DISK_ALIGNMENT || len > DISK_ALIGNMENT - at)
                return;
        lower = xasprintf("%.*s%.*s", header[at] == '/' ? 0 : (int) (strrchr(path, '/') + 1 - path), path, (int) len,
                          header + at);
        digest_sha1_hex(lower, strlen(lower), offer->lower_layers);
}

/* Computes the digest of an internal snapshot. Leaves `ret` unchanged if a name may have been truncated. */
static void digest_inner(const Offer *offer, const char *snapshot, char ret[static DIGEST_SHA1_HEX])
{
        AUTO(freep) char *both = NULL;

        if (offer->name[0] != '/' || strlen(offer->name) >= sizeof(offer->name) - 1 ||
            strlen(snapshot) >= sizeof(offer->snapshot) - 1)
                return;
        both = xasprintf("%s@%s", snapshot, offer->name);
        digest_sha1_hex(both, strlen(both), ret);
}

static void describe_layers(const struct storaged_disk *disk, Offer *offer)
{
        const char *image = disk && disk->image && !disk->snapshot ? disk->image : "", *text = str_skip(image, "json:");
        AUTO_JSON *graph = NULL;

        if (disk && disk->image && disk->snapshot) {
                (void) snprintf(offer->snapshot, sizeof(offer->snapshot), "%s", disk->snapshot);
                digest_inner(offer, disk->snapshot, offer->layers);
        }
        if (image[0] == '/' && str_eq(disk->format, "qcow2"))
                describe_by_header(image, offer);
        if (!text || json_parse(text, strlen(text), &graph) < 0)
                return;
        digest_layers(graph, offer->layers);
        digest_layers(json_get(graph, "backing"), offer->lower_layers);
}

/*
 * Waits for the importer's next Answer, and returns it. Returns -ECANCELED if the call is cancelled. `failure` is NULL,
 * or an error that ends the wait, too.
 */
static int receive_answer(Transfer *t, const struct storaged_stream *s, const _Atomic int *failure)
{
        uint8_t answer;
        ssize_t n;

        while (poll(&(struct pollfd) { .fd = s->fd, .events = POLLIN }, 1, POLL_MSEC) <= 0) {
                if (failure && *failure < 0)
                        return *failure;
                if (report(t, 0, 0) != 0)
                        return -ECANCELED;
        }
        n = recv(s->fd, &answer, 1, 0);
        if (n < 0)
                return -errno;
        return n == 0 ? -EPIPE : answer;
}

/* Offers the importing worker direct access to the source disk. Returns the importer's Answer or a negative errno. */
static int make_offer(Transfer *t, const struct storaged_stream *s, const Disk *source, struct storaged_error *err)
{
        Offer offer = { .bytes = s->bytes, .length = source->size };
        int fd = source->is_file || source->is_device ? source->fd : -1;
        int r = send_size(s, OFFER_MAGIC);

        (void) snprintf(offer.name, sizeof(offer.name), "%s", source->name ?: "");
        if (s->origin && strlen(s->origin) < sizeof(offer.origin))
                memcpy(offer.origin, s->origin, strlen(s->origin));
        describe_layers(source->plugin, &offer);
        if (!disk_get_socket(source, offer.socket))
                offer.socket[0] = '\0';
        else if (source->clusters)
                fd = clusters_get_fd(source->clusters);
        if (r >= 0)
                r = frame_send(s->fd, FRAME_CALL, 0, &offer, sizeof(offer), fd);
        if (r >= 0)
                r = receive_answer(t, s, NULL);
        if (r == -ECANCELED) {
                /*
                 * Wait for the importer to hang up, because the volume can't be deactivated while the importer has it
                 * open.
                 */
                (void) has_hung_up(s->fd, RELEASE_MSEC);
                return fail_cancelled(s, 0, err);
        }
        return r < 0 ? fail_send(s, r, 0, err) : r;
}

/* Reads the source for the importer, until that gives its next Answer. Returns the Answer or a negative errno. */
static int serve_source(Transfer *t, const struct storaged_stream *s, Disk *source, struct storaged_error *err)
{
        DiskServer server = { 0 };
        int r = disk_server_start(&server, source, s->fd);

        if (r >= 0)
                r = receive_answer(t, s, &server.result);
        disk_server_stop(&server);
        if (server.result < 0)
                return disk_explain(source, server.result, false, server.failed_at, err);
        if (r == -ECANCELED)
                return fail_cancelled(s, 0, err);
        return r < 0 ? fail_send(s, r, 0, err) : r;
}

/* Sends the disk's data. An output file gets its size last, so that an interrupted export does not look complete. */
static int send_data(Transfer *t, struct storaged_stream *s, Disk *source, struct storaged_error *err)
{
        AUTO(disk_close) Disk target = DISK_INIT;
        off_t at = get_file_position(s->fd, true), end = at + (off_t) source->size;
        Copy c = { .source = source,
                   .target = &target,
                   .content = at >= 0 ? COPY_TO_ZEROES : COPY_TO_ANYTHING,
                   .grain = at >= 0 ? FILE_GRAIN : IMPORT_GRAIN };
        int r = 0;

        if (at >= 0)
                TRY(disk_open_fd(&target, "the stream", s->fd, (uint64_t) at, err));
        else
                disk_open_stream(&target, s->fd, 0);
        target.size = source->size;
        /* A larger send buffer only improves the speed, so a failure is ignored. */
        (void) setsockopt(s->fd, SOL_SOCKET, SO_SNDBUF, &(int) { SOCKET_BUFFER }, sizeof(int));
        r = transfer_run(t, &c, err);
        if (r == -ECANCELED)
                return fail_cancelled(s, c.failed_at, err);
        if (r < 0)
                return c.failed == &target ? fail_send(s, r, c.failed_at, err) : r;
        if (at >= 0 && (ftruncate(s->fd, end) < 0 || lseek(s->fd, end, SEEK_SET) < 0))
                return fail_send(s, -errno, source->size, err);
        return 0;
}

int transfer_send(Transfer *t, struct storaged_stream *s, const struct storaged_disk *disk, struct storaged_error *err)
{
        AUTO(disk_close) Disk source = DISK_INIT;
        int r = TRY(disk ? disk_open_spec(&source, disk, false, err) : 0);

        if (s->bytes == STORAGED_SIZE_UNKNOWN)
                s->bytes = source.size;
        if (t->is_local && (disk || s->origin))
                r = make_offer(t, s, &source, err);
        else if ((r = send_size(s, s->bytes)) < 0)
                return fail_send(s, r, 0, err);
        if (r == ANSWER_SERVE && disk)
                r = serve_source(t, s, &source, err);
        s->is_copied = r == ANSWER_DONE;
        if (r < 0 || s->is_copied || !disk)
                return MIN(r, 0);
        return send_data(t, s, &source, err);
}

/* --- the importing side: receiving a stream, or reading the offered disk */

static int receive_offer(Transfer *t, struct storaged_stream *s, struct storaged_error *err)
{
        struct {
                FrameHeader header;
                Offer offer;
        } packet;
        int n = frame_recv_packet(s->fd, &packet, sizeof(packet), &t->offered_fd);

        if (n < 0)
                return fail_receive(s, n, err);
        if (n != (int) sizeof(packet))
                return fail_receive(s, -EPROTO, err);
        t->has_offer = true;
        t->offer = packet.offer;
        t->offer.name[sizeof(t->offer.name) - 1] = t->offer.origin[sizeof(t->offer.origin) - 1] = '\0';
        t->offer.socket[sizeof(t->offer.socket) - 1] = t->offer.snapshot[sizeof(t->offer.snapshot) - 1] = '\0';
        t->offer.layers[DIGEST_SHA1_HEX - 1] = t->offer.lower_layers[DIGEST_SHA1_HEX - 1] = '\0';
        s->bytes = t->offer.bytes;
        s->origin = t->offer.origin[0] ? t->offer.origin : NULL;
        return 0;
}

int transfer_open(Transfer *t, struct storaged_stream *s, struct storaged_error *err)
{
        Disk header = DISK_INIT;
        uint64_t bytes;
        int r;

        disk_open_stream(&header, s->fd, sizeof(bytes));
        r = header.ops->read(&header, &bytes, sizeof(bytes), 0);
        if (r < 0)
                return fail_receive(s, r, err);
        if (header.size < sizeof(bytes))
                return error_set(
                        err, -EIO,
                        "storage \"%s\": " MSG(STREAM_ENDS_WITHIN_FIRST_BYTES,
                                               "the stream ends within its first 8 bytes, which contain the size"),
                        s->storage);
        s->bytes = le64toh(bytes);
        r = TRY(t->is_local && s->bytes == OFFER_MAGIC ? receive_offer(t, s, err) : 0);
        if (s->bytes > INT64_MAX)
                return error_set(err, -EINVAL,
                                 "storage \"%s\": " MSG(STREAM_ANNOUNCES_SIZE_BYTES,
                                                        "the stream announces a size of %" PRIu64
                                                        " bytes, so it isn't a …+size stream"),
                                 s->storage, s->bytes);
        return r;
}

static int answer(const Transfer *t, const struct storaged_stream *s, Answer what, struct storaged_error *err)
{
        return !t->has_offer || send(s->fd, &(uint8_t) { what }, 1, MSG_NOSIGNAL) == 1 ? 0
                                                                                       : fail_receive(s, -errno, err);
}

static int open_served(const Transfer *t, const struct storaged_stream *s, Disk *d, struct storaged_error *err)
{
        int r;

        TRY(answer(t, s, ANSWER_SERVE, err));
        r = disk_open_shared(d, t->offer.name, s->fd, t->offer.length);
        return r < 0 ? fail_receive(s, r, err) : 0;
}

static int open_source(Transfer *t, const struct storaged_stream *s, Disk *d, struct storaged_error *err)
{
        AUTO(closep) int fd = TAKE_FD(t->offered_fd);
        off_t at = get_file_position(s->fd, false);

        if (at >= 0)
                return disk_open_fd(d, "the stream", s->fd, (uint64_t) at, err);
        if (!t->has_offer) {
                disk_open_stream(d, s->fd, DISK_ENDLESS);
                return 0;
        }
        if (fd < 0 && !t->offer.socket[0])
                return open_served(t, s, d, err);
        t->peer = s->fd;
        if (t->offer.socket[0]) {
                TRY(disk_open_socket(d, t->offer.name, t->offer.socket, err));
                d->clusters = fd >= 0 ? clusters_new(d->name, fd) : NULL;
        } else {
                TRY(disk_open_fd(d, t->offer.name, fd, 0, err));
                if (t->locks_source)
                        TRY(disk_lock_out_writers(d, err));
        }
        d->size = MIN(d->size, t->offer.length);
        return 0;
}

/* Gives the target file the stream's size in advance, if that is known, because writes that extend a file are slow. */
static int fit_target(Disk *target, const Disk *source, struct storaged_error *err)
{
        target->size = source->size;
        if (source->size == DISK_ENDLESS || ftruncate(target->fd, (off_t) source->size) == 0)
                return 0;
        return error_set(err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), target->name);
}

/* Returns a bitmap of the blocks that have changed since the target's state, or NULL if they are unknown. */
static uint8_t *map_changes(const Transfer *t, const Disk *source)
{
        const Offer *o = &t->offer;
        char inner[DIGEST_SHA1_HEX] = "";

        if (str_eq(t->since, o->lower_layers))
                return disk_map_top_layer(source, COPY_BLOCK);
        if (t->since_snapshot && o->socket[0] && o->layers[0])
                digest_inner(o, t->since_snapshot, inner);
        if (!str_eq(t->since, inner))
                return NULL;
        return disk_map_changes(source, t->since_snapshot, o->snapshot[0] ? o->snapshot : NULL, COPY_BLOCK);
}

int transfer_copy(Transfer *t, struct storaged_stream *s, uint64_t most, Copy *c, struct storaged_error *err)
{
        AUTO(disk_close) Disk source = DISK_INIT;
        int r = open_source(t, s, &source, err);

        source.size = MIN(source.size, most);
        if (r >= 0 && most == DISK_ENDLESS)
                r = fit_target(c->target, &source, err);
        s->received = source.size;
        if (r < 0 || (most < DISK_ENDLESS && roundup(source.size, 512) < most))
                return r; /* stop after an error, or if the source is shorter than expected */
        if (t->since && *t->since && c->content == COPY_TO_EARLIER) {
                c->changed = t->changed = map_changes(t, &source);
                /* A last partial block is always copied, as the target may have older data after the source's end. */
                c->mapped = source.size - source.size % COPY_BLOCK;
        }
        c->source = &source;
        c->total = s->bytes;
        r = transfer_run(t, c, err);
        c->source = NULL;
        s->received = source.size;
        const bool comes_from_peer = source.is_sequential || source.buffers;
        if (r < 0)
                return c->failed == &source && comes_from_peer ? fail_receive(s, r, err) : r;
        if (source.is_sequential)
                return 0;
        if (!t->has_offer)
                /* Advance the file position as if the data had been read in sequence. */
                (void) lseek(s->fd, (off_t) (source.base + source.size), SEEK_SET);
        disk_close(&source);
        return answer(t, s, ANSWER_DONE, err);
}

int transfer_receive(Transfer *t, struct storaged_stream *s, const struct storaged_disk *disk,
                     struct storaged_error *err)
{
        AUTO(disk_close) Disk target = DISK_INIT;
        Copy c = { .target = &target,
                   .grain = IMPORT_GRAIN,
                   .wants_checksum = t->wants_read_back,
                   .wants_read_back = t->wants_read_back };
        int r;

        if (!disk)
                return answer(t, s, s->is_copied ? ANSWER_DONE : ANSWER_SEND_PLAIN, err);
        c.content = disk->flags & STORAGED_DISK_ZEROED ? COPY_TO_ZEROES : COPY_TO_ANYTHING;
        r = disk_open_spec(&target, disk, true, err);
        if (r >= 0)
                r = transfer_copy(t, s,
                                  disk->flags & STORAGED_DISK_GROWING ? DISK_ENDLESS : MIN(s->bytes, DISK_ENDLESS - 1),
                                  &c, err);
        t->has_sums = r >= 0 && t->wants_read_back && target.is_file;
        t->sum = c.sum;
        t->read_back = c.read_back;
        return r == -ECANCELED ? fail_cancelled(s, c.failed_at, err) : r;
}
