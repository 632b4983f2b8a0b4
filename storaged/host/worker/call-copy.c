/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the worker's call "copy". It reads a disk, from a raw+size stream or by its path, and replies with the
 * disk's checksum. If the call has a target, the disk's content is also written there.
 *
 * With "read-back", the call also begins to verify the target, and replies how far it got. A second call without a
 * target takes that position as "resume", and replies with the checksum of the whole disk.
 *
 * With "volume", the plugin opens the target if it can, or the source if there is no target. It opens nothing for a
 * call that only reads a stream.
 *
 * A copy can be incremental. The reply's "layers" identifies the source's files. If the next source consists of those
 * files plus one more layer on top, passing that value as "since" copies only the data of the new layer. With
 * "since-snapshot", the copy can also be limited to what has changed inside one file. Only this call knows which blocks
 * it has copied, so it reads the target back itself.
 */
#include "base/try.h"
#include "host/worker/call.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

static void add_checksum(StrBuf *b, const char *key, const CopySum *sum)
{
        char text[17];

        (void) snprintf(text, sizeof(text), "%016" PRIx64, sum->checksum);
        call_add_text(b, key, text);
}

void call_add_sums(StrBuf *b, const CopySum *sum, const CopySum *read_back)
{
        add_checksum(b, "checksum", sum);
        call_add_text(b, "source-hash", sum->kind == CHECKSUM_XXH64 ? "xxh64" : "xxh3");
        jsonw_key(b, "resume");
        jsonw_object_begin(b);
        call_add_uint(b, "offset", read_back->offset);
        add_checksum(b, "checksum", read_back);
        call_add_text(b, "hash", read_back->kind == CHECKSUM_XXH64 ? "xxh64" : "xxh3");
        jsonw_object_end(b);
}

/* Parses the member "resume" that call_add_sums() has written. NULL stands for the beginning of the disk. */
static CopySum parse_resume(json_object *resume)
{
        return (CopySum) { .offset = json_get_uint(resume, "offset", 0),
                           .checksum = strtoull(json_get_string(resume, "checksum") ?: "0", NULL, 16),
                           .kind = str_eq(json_get_string(resume, "hash"), "xxh64") ? CHECKSUM_XXH64 : CHECKSUM_XXH3 };
}

/* Opens the source or the target. `own` is the disk as its plugin has opened it, or NULL to open it by its path. */
static int open_side(Call *c, json_object *side, const struct storaged_disk *own, bool is_writable, Disk *ret)
{
        const char *path = NULL, *format = NULL;

        if (own)
                return disk_open_spec(ret, own, is_writable, c->err);
        TRY(args_string(side, "path", &path, c->err));
        TRY(args_string(side, "format", &format, c->err));
        return disk_open(ret, path, format, is_writable, c->err);
}

static int open_target(Call *c, json_object *side, const struct storaged_disk *own, Copy *copy)
{
        const char *contains = json_get_string(side, "contains");
        int r = open_side(c, side, own, true, copy->target);

        if (str_eq(contains, "zeroes"))
                copy->content = COPY_TO_ZEROES;
        else if (str_eq(contains, "earlier"))
                copy->content = COPY_TO_EARLIER;
        else
                copy->content = COPY_TO_ANYTHING;
        /*
         * Write whole chunks to a device, because a thin pool may leave old data in the unwritten part of its blocks.
         */
        if (copy->target->is_device && copy->content == COPY_TO_ZEROES)
                copy->grain = DISK_CHUNK;
        if (copy->target->hashing)
                copy->sum.kind = CHECKSUM_XXH64;
        copy->fault = "move.writing";
        return r;
}

static int open_stream(Call *c, struct storaged_stream *ret)
{
        *ret = (struct storaged_stream) { .size = sizeof(*ret), .fd = c->fd, .storage = c->target->storage };
        c->target->transfer->is_local = true;
        return transfer_open(c->target->transfer, ret, c->err);
}

static int copy_stream(Call *c, struct storaged_stream *stream, Copy *copy)
{
        int r = TRY(transfer_copy(c->target->transfer, stream, MIN(stream->bytes, DISK_ENDLESS - 1), copy, c->err));

        return stream->received < stream->bytes
                       ? error_set(c->err, -EPIPE, MSG(STREAM_ENDED_TOO_EARLY, "the stream ended too early"))
                       : r;
}

/*
 * Computes the checksum of the target's changed blocks. The target is reopened, so that qemu-nbd has no cached tables.
 */
static int read_changes_back(Call *c, json_object *side, const Copy *written, CopySum *ret)
{
        Copy copy = { .source = written->target,
                      .grain = COPY_BLOCK,
                      .wants_checksum = true,
                      .changed = written->changed,
                      .mapped = written->mapped,
                      .sum.kind = written->sum.kind };
        int r;

        disk_close(copy.source);
        r = open_side(c, side, NULL, false, copy.source);
        c->target->transfer->peer = -1; /* stop watching the exporter's connection, because the exporter has ended */
        if (r >= 0)
                r = transfer_run(c->target->transfer, &copy, c->err);
        *ret = copy.sum;
        return r;
}

/*
 * Runs the copy. `own` is NULL or the disk that the plugin has opened: the target if there is one, or else the source.
 */
static int run_copy(void *userdata, const struct storaged_disk *own)
{
        Call *c = userdata;
        json_object *from = json_get(c->args, "source"), *to = json_get(c->args, "target");
        AUTO(disk_close) Disk source = DISK_INIT, target = DISK_INIT;
        uint64_t live_size = json_get_uint(c->args, "live-size", 0);
        struct storaged_stream stream;
        CopySum found = { 0 };
        Copy copy = { .source = &source,
                      .target = to ? &target : NULL,
                      .grain = COPY_BLOCK,
                      .skips_zeroes = true,
                      .wants_checksum = json_get_bool(c->args, "read-back", true) && live_size == 0,
                      .wants_read_back = json_get_bool(c->args, "read-back", false),
                      .sum = parse_resume(json_get(c->args, "resume")) };

        c->target->transfer->since = json_get_string(c->args, "since");
        c->target->transfer->since_snapshot = json_get_string(c->args, "since-snapshot");
        source.is_shared = target.is_shared = live_size > 0;
        TRY(from ? open_side(c, from, to ? NULL : own, false, &source) : open_stream(c, &stream));
        if (!from && stream.bytes > json_get_uint(c->args, "most", UINT64_MAX))
                return error_set(c->err, -ERANGE,
                                 MSG(SOURCE_LARGER_THAN_STORAGE,
                                     "the source is larger than its storage has reported: enlarge it to %" PRIu64
                                     " bytes with `pvesm resize` first"),
                                 stream.bytes);
        if (live_size > 0)
                source.size = MIN(source.size, live_size);
        if (to)
                TRY(open_target(c, to, own, &copy));
        TRY(from ? transfer_run(c->target->transfer, &copy, c->err) : copy_stream(c, &stream, &copy));
        if (copy.changed && copy.wants_read_back)
                TRY(read_changes_back(c, to, &copy, &found));
        jsonw_object_begin(c->reply);
        call_add_text(c->reply, "layers", c->target->transfer->offer.layers);
        if (copy.changed && copy.wants_read_back)
                add_checksum(c->reply, "found", &found);
        call_add_sums(c->reply, &copy.sum, &copy.read_back);
        jsonw_object_end(c->reply);
        return 0;
}

int call_copy(Call *c)
{
        const bool only_reads_stream = !json_get(c->args, "source") && !json_get(c->args, "target");
        struct storaged_volname vol;

        if (!c->ops->use_disk || !json_get(c->args, "volume") || only_reads_stream)
                return run_copy(c, NULL);
        TRY(call_volume(c, &vol));
        return c->ops->use_disk(c->self, &vol, json_get(c->args, "target") != NULL, run_copy, c, c->err);
}

int call_clear(Call *c)
{
        AUTO(disk_close) Disk disk = DISK_INIT;
        Disk nothing = DISK_INIT;
        Copy copy = { .source = &nothing,
                      .target = &disk,
                      .grain = COPY_BLOCK,
                      .control = { c->target->transfer->control.report, c->target->transfer->control.handle },
                      .sum.offset = json_get_uint(c->args, "offset", UINT64_MAX) };

        TRY(open_side(c, c->args, NULL, true, &disk));
        return copy_run(&copy, c->err);
}

/* Lets tar compare a tar+size stream with a directory. Checksums can't be used, as the order in archives varies. */
int call_compare_tree(Call *c)
{
        const char *argv[] = { "tar", "-C", NULL, "--compare", "--numeric-owner", "-f", "-", NULL };
        struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = c->fd, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_stream stream;
        int r;

        TRY(args_absolute_path(c->args, "path", &argv[2], c->err));
        TRY(open_stream(c, &stream));
        r = c->target->host->proc_run(c->target->host->handle, &proc, &result, c->err);
        if (r >= 0 && result.status != 0)
                r = error_set(c->err, -EIO, MSG(COPY_DIFFERS_SOURCE, "the copy in %s differs from its source: %.200s"),
                              argv[2], result.out_len > 0 ? result.out : result.last_error);
        free(result.out);
        return r;
}
