/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The calls of a resumable upload. Invariant: the size of the file is the number of bytes that are safely stored. */
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "host/worker/partial.h"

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
        if (r >= 0 && fdatasync(p->fd) < 0) /* NFS reports a full server only now */
                r = -errno;
        if (r >= 0)
                p->bytes += (uint64_t) piece.st_size;
        return r;
}

/* Each piece asks again, because guests fill the storage, too. A file that can't even begin leaves nothing. */
static int reserve(Partial *p)
{
        uint64_t size = json_get_uint(p->call->args, "size", 0);
        struct stat piece;
        int r;

        if (fstat(p->call->fd, &piece) < 0)
                return -errno;
        if (size > 0 && p->bytes + (uint64_t) piece.st_size > size)
                r = error_set_param(p->call->err, -EINVAL, "size", "this piece ends after the %llu bytes of '%s'",
                                    (unsigned long long) size, p->spec.filename);
        else
                r = partial_reserve(p, size, p->call->err);
        if (r >= 0 && (uint64_t) piece.st_size > p->room)
                r = error_set(p->call->err, -ENOSPC, "No space for more of '%s' on storage '%s': %llu bytes are left",
                              p->spec.filename, p->call->target->storage, (unsigned long long) p->room);
        if (r < 0 && p->bytes == 0)
                partial_discard(p);
        return r;
}

static int append(Partial *p, uint64_t offset)
{
        int r;

        if (offset != p->bytes)
                return error_set_param(p->call->err, -EBUSY, "offset",
                                       "%llu bytes of '%s' have arrived, not %llu: continue from there",
                                       (unsigned long long) p->bytes, p->spec.filename, (unsigned long long) offset);
        r = reserve(p);
        if (r < 0)
                return r;
        r = write_piece(p, p->call->fd);
        if (r >= 0)
                return 0;
        if (ftruncate(p->fd, (off_t) offset) < 0)
                partial_discard(p);
        return error_set(p->call->err, r, "can't write '%s' to storage '%s' after %llu bytes: %s", p->spec.filename,
                         p->call->target->storage, (unsigned long long) offset, strerror(-r));
}

/* Without a descriptor it only reports the size. */
int call_partial_append(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        uint64_t offset = json_get_uint(c->args, "offset", 0);
        int r = partial_init(&p, c, "upload");

        if (r >= 0)
                r = partial_open(&p, c->fd >= 0 && offset == 0 ? STORAGED_PARTIAL_CREATE : STORAGED_PARTIAL_OPEN);
        if (r >= 0 && c->fd >= 0)
                r = append(&p, offset);
        if (r >= 0)
                strbuf_addf(c->reply, "{\"offset\":%llu}", (unsigned long long) p.bytes);
        return r;
}

int call_partial_finish(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        uint64_t size = json_get_uint(c->args, "size", 0);
        int r = partial_init(&p, c, "upload");

        if (r >= 0)
                r = partial_open(&p, STORAGED_PARTIAL_OPEN);
        if (r < 0)
                return r;
        if (p.fd < 0)
                return error_set_param(c->err, -ENOENT, "key", "no upload of '%s' has this key: send the file first",
                                       p.spec.filename);
        if (p.bytes != size)
                return error_set_param(c->err, -EINVAL, "size", "%llu bytes of '%s' have arrived, not %llu",
                                       (unsigned long long) p.bytes, p.spec.filename, (unsigned long long) size);
        r = partial_verify(&p);
        if (r >= 0)
                r = partial_publish(&p, STORAGED_PARTIAL_REPLACE);
        if (r == -EBADMSG || r == -EINVAL) /* the content is wrong, so trying again can't help */
                partial_discard(&p);
        return r;
}

int call_partial_discard(Call *c)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        int r = partial_init(&p, c, "upload");

        return r < 0 ? r : partial_step(&p, STORAGED_PARTIAL_DISCARD, c->err);
}

static int partial_row(void *userdata, const struct storaged_partial *p)
{
        Call *c = userdata;
        AUTO(freep) char *volid = NULL;

        if (p->volname && str_printf(&volid, "%s:%s", c->target->storage, p->volname) < 0)
                return -ENOMEM;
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
