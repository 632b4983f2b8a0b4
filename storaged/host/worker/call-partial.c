/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the worker's calls for resumable uploads. Between calls, the size of the partial file is the number of
 * bytes that are safely stored. After a power cut during a streamed upload, only the data up to the last checkpoint is
 * safe, so such an upload resumes there.
 */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "host/worker/partial.h"
#include "host/worker/upload-source.h"

#define CHECKPOINT_BYTES (16u << 20)
#define BLOCK_BYTES (1u << 20) /* must divide CHECKPOINT_BYTES */

static uint64_t last_checkpoint(const Partial *p)
{
        return p->bytes > 0 ? (p->bytes - 1) / CHECKPOINT_BYTES * CHECKPOINT_BYTES : 0;
}

static int write_piece(Partial *p, int from)
{
        struct stat piece;
        void *data;
        int r;

        if (fstat(from, &piece) < 0 || lseek(p->fd, (off_t) p->bytes, SEEK_SET) < 0)
                return -errno;
        if (piece.st_size == 0)
                return 0;
        data = mmap(NULL, (size_t) piece.st_size, PROT_READ, MAP_PRIVATE, from, 0);
        if (data == MAP_FAILED)
                return -errno;
        r = fs_write_all(p->fd, data, (size_t) piece.st_size);
        (void) munmap(data, (size_t) piece.st_size);
        if (r < 0)
                return r;
        if (fdatasync(p->fd) < 0) /* NFS reports a full server only now */
                return -errno;
        p->bytes += (uint64_t) piece.st_size;
        return r;
}

/*
 * Checks the free space before each piece, because guests fill the storage, too. If the first piece is refused, the
 * partial file is removed.
 */
static int reserve(Partial *p)
{
        uint64_t size = json_get_uint(p->call->args, "size", 0);
        struct stat piece;
        int r;

        if (fstat(p->call->fd, &piece) < 0)
                return -errno;
        if (size > 0 && p->bytes + (uint64_t) piece.st_size > size)
                r = error_set_param(p->call->err, -EINVAL, "size",
                                    MSG(PIECE_ENDS_AFTER_BYTES, "this piece ends after the %llu bytes of '%s'"),
                                    (unsigned long long) size, p->spec.filename);
        else
                r = partial_reserve(p, size, p->call->err);
        if (r >= 0 && (uint64_t) piece.st_size > p->free_space)
                r = error_set(
                        p->call->err, -ENOSPC,
                        MSG(NO_SPACE_MORE_STORAGE, "No space for more of '%s' on storage '%s': %llu bytes are left"),
                        p->spec.filename, p->call->target->storage, (unsigned long long) p->free_space);
        if (r < 0 && p->bytes == 0)
                partial_discard(p);
        return r;
}

static int refuse_offset(const Partial *p, uint64_t offset)
{
        return error_set_param(
                p->call->err, -EBUSY, "offset",
                MSG(BYTES_HAVE_ARRIVED_CONTINUE, "%llu bytes of '%s' have arrived, not %llu: continue from there"),
                (unsigned long long) p->bytes, p->spec.filename, (unsigned long long) offset);
}

static int fail_to_write(const Partial *p, int code)
{
        return error_set(p->call->err, code,
                         PUBLIC_MSG(UPLOAD_NOT_WRITTEN, "can't write '%s' to storage '%s' after %llu bytes: %s", name,
                                    storage, bytes, reason),
                         p->spec.filename, p->call->target->storage, (unsigned long long) p->bytes, strerror(-code));
}

static int append(Partial *p, uint64_t offset)
{
        int r;

        if (offset != p->bytes)
                return refuse_offset(p, offset);
        TRY(reserve(p));
        r = write_piece(p, p->call->fd);
        if (r >= 0)
                return 0;
        if (ftruncate(p->fd, (off_t) offset) < 0)
                partial_discard(p);
        return fail_to_write(p, r);
}

/* Appends a piece to an upload. A call without a descriptor only reports the size. */
int call_partial_append(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        uint64_t offset = json_get_uint(c->args, "offset", 0);

        TRY(partial_init(&p, c, "upload"));
        TRY(partial_open(&p, c->fd >= 0 && offset == 0 ? STORAGED_PARTIAL_CREATE : STORAGED_PARTIAL_OPEN));
        if (c->fd >= 0)
                TRY(append(&p, offset));
        strbuf_addf(c->reply, "{\"offset\":%llu,\"checkpoint\":%llu}", (unsigned long long) p.bytes,
                    (unsigned long long) last_checkpoint(&p));
        return 0;
}

static int finish(Partial *p, uint64_t size)
{
        int r;

        if (p->bytes != size)
                return error_set_param(p->call->err, -EINVAL, "size",
                                       MSG(BYTES_HAVE_ARRIVED, "%llu bytes of '%s' have arrived, not %llu"),
                                       (unsigned long long) p->bytes, p->spec.filename, (unsigned long long) size);
        r = partial_verify(p);
        if (r >= 0)
                r = partial_publish(p, STORAGED_PARTIAL_REPLACE);
        if (r == -EBADMSG || r == -EINVAL) /* the content is wrong, so trying again can't help */
                partial_discard(p);
        return r;
}

int call_partial_finish(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        uint64_t size = json_get_uint(c->args, "size", 0);

        TRY(partial_init(&p, c, "upload"));
        TRY(partial_open(&p, STORAGED_PARTIAL_OPEN));
        if (p.fd < 0)
                return error_set_param(c->err, -ENOENT, "key",
                                       MSG(NO_UPLOAD_HAS_KEY, "no upload of '%s' has this key: send the file first"),
                                       p.spec.filename);
        return finish(&p, size);
}

/* --- receiving the rest of an upload as one stream */

/* Appends data to the file. Writeback starts after each block, so that a checkpoint hardly keeps the sender waiting. */
static int store(Partial *p, const char *data, size_t n, uint64_t size)
{
        int r;

        if (n > size - p->bytes)
                return error_set_param(p->call->err, -EINVAL, "size",
                                       MSG(HAS_MORE_THAN_BYTES, "'%s' has more than %llu bytes"), p->spec.filename,
                                       (unsigned long long) size);
        r = fs_write_all(p->fd, data, n);
        if (r < 0)
                return fail_to_write(p, r);
        p->bytes += n;
        if (p->bytes % BLOCK_BYTES == 0)
                (void) sync_file_range(p->fd, (off_t) (p->bytes - BLOCK_BYTES), BLOCK_BYTES, SYNC_FILE_RANGE_WRITE);
        if (p->bytes % CHECKPOINT_BYTES != 0)
                return 0;
        return fdatasync(p->fd) < 0 ? fail_to_write(p, -errno) : partial_reserve(p, size, p->call->err);
}

static int receive(Partial *p, uint64_t size)
{
        const struct storaged_host *host = p->call->target->host;
        AUTO(freep) char *block = malloc(BLOCK_BYTES);
        UploadSource source = { .fd = p->call->fd };
        int r = TRY(block ? 0 : -ENOMEM);

        for (;;) {
                int n = upload_source_read(&source, block, BLOCK_BYTES - p->bytes % BLOCK_BYTES);

                if (n == 0)
                        return fdatasync(p->fd) < 0 ? fail_to_write(p, -errno) : 0;
                if (n == -ECONNABORTED || host->progress(host->handle, p->bytes, size) != 0)
                        return error_set(p->call->err, -ECANCELED, PUBLIC_MSG(TASK_STOPPED, "received interrupt"));
                if (n > 0)
                        r = TRY(store(p, block, (size_t) n, size));
        }
        return r;
}

static int cut(Partial *p, uint64_t offset)
{
        if (ftruncate(p->fd, (off_t) offset) < 0 || lseek(p->fd, (off_t) offset, SEEK_SET) < 0)
                return -errno;
        p->bytes = offset;
        return 0;
}

int call_partial_rest(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        uint64_t offset = json_get_uint(c->args, "offset", 0), size = json_get_uint(c->args, "size", 0);
        int r;

        if (!c->ops->partial)
                return -EOPNOTSUPP;
        TRY(partial_init(&p, c, "upload"));
        TRY(partial_open(&p, offset == 0 ? STORAGED_PARTIAL_CREATE : STORAGED_PARTIAL_OPEN));
        if (offset > MIN(p.bytes, size))
                return refuse_offset(&p, offset);
        r = partial_reserve(&p, size, c->err);
        if (r < 0 && p.bytes == 0)
                partial_discard(&p);
        if (r < 0)
                return r;
        TRY(cut(&p, offset));
        r = receive(&p, size);
        if (r >= 0)
                return finish(&p, size);
        if ((r != -ECANCELED || fdatasync(p.fd) < 0) && cut(&p, MAX(offset, last_checkpoint(&p))) < 0)
                partial_discard(&p);
        return r;
}

/* --- listing and removing the files of unfinished uploads */

int call_partial_discard(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;

        TRY(partial_init(&p, c, "upload"));
        return partial_step(&p, STORAGED_PARTIAL_DISCARD, c->err);
}

static int partial_row(void *userdata, const struct storaged_partial *p)
{
        Call *c = userdata;
        AUTO(freep) char *volid = NULL;

        if (p->volname)
                volid = xasprintf("%s:%s", c->target->storage, p->volname);
        jsonw_object_begin(c->reply);
        call_add_text(c->reply, "id", p->key);
        call_add_text(c->reply, "volid", volid);
        call_add_text(c->reply, "user", p->user);
        call_add_text(c->reply, "node", p->node);
        call_add_uint(c->reply, "offset", p->bytes);
        if (p->total_bytes > 0)
                call_add_uint(c->reply, "size", p->total_bytes);
        call_add_int(c->reply, "mtime", p->mtime);
        jsonw_object_end(c->reply);
        return strbuf_error(c->reply);
}

int call_partial_list(Call *c)
{
        int r;

        jsonw_array_begin(c->reply);
        r = c->ops->list_partials(c->self, partial_row, c, c->err);
        jsonw_array_end(c->reply);
        return r;
}

int call_partial_remove(Call *c)
{
        return partial_remove(c, json_get_string(c->args, "key"));
}
