/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the partial files of unfinished uploads and downloads. The key that names a partial file depends on the node
 * and the user. So nobody can append to another user's file, and a local lock is enough to keep two calls apart,
 * whatever locks the storage's file system has.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "host/worker/partial.h"

#include <fcntl.h>
#include <nettle/nettle-meta.h>
#include <strings.h>
#include <sys/stat.h>

#define READ_SIZE (256u * 1024)
#define DIGEST_MAX 64

static int make_key(Partial *p, const char *role)
{
        static const char *const parts[] = { "user", "content", "filename", "key", "url" };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_addf(&b, "%s\n%s\n%s", p->call->target->host->node, p->call->target->storage, role);
        for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
                const char *value = json_get_string(p->call->args, parts[i]);

                strbuf_addf(&b, "\n%s", value ? value : "");
        }
        digest_sha1_hex(b.data, b.len, p->key);
        return strbuf_error(&b);
}

/* Locks the partial file's key. Each key maps to one byte of an empty file, so there are no lock files to clean up. */
static int take_lock(Partial *p)
{
        struct flock lock = { .l_type = F_WRLCK, .l_start = strtol(p->key + strlen(p->key) - 7, NULL, 16), .l_len = 1 };
        AUTO(freep) char *path = xasprintf("%s/partial.lock", p->call->target->host->run_dir);

        p->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (p->lock_fd >= 0 && fcntl(p->lock_fd, F_OFD_SETLK, &lock) == 0)
                return 0;
        if (errno == EAGAIN)
                return error_set(p->call->err, -EBUSY,
                                 MSG(ANOTHER_TASK_WORKING, "another task is working on '%s': wait until it has ended"),
                                 p->spec.filename);
        return error_set(p->call->err, -errno, MSG(CANNOT_LOCK, "can't lock %s: %m"), path);
}

int partial_init(Partial *p, Call *c, const char *role)
{
        p->call = c;
        p->spec = (struct storaged_partial_spec) { .size = sizeof(p->spec), .key = p->key };
        TRY(call_file_name(c, &p->spec.content, &p->spec.filename));
        TRY(make_key(p, role));
        return take_lock(p);
}

void partial_deinit(Partial *p)
{
        closep(&p->fd);
        closep(&p->lock_fd);
}

int partial_step(Partial *p, enum storaged_partial_step step, struct storaged_error *err)
{
        closep(&p->fd);
        p->fd = -EBADF;
        p->spec.step = step;
        return p->call->ops->partial(p->call->self, &p->spec, &p->fd, p->volname, err);
}

int partial_open(Partial *p, enum storaged_partial_step step)
{
        struct stat st;
        int r = TRY(partial_step(p, step, p->call->err));

        if (p->fd < 0)
                return r;
        if (fstat(p->fd, &st) < 0)
                return -errno;
        p->bytes = (uint64_t) st.st_size;
        return 0;
}

int partial_reserve(Partial *p, uint64_t bytes, struct storaged_error *err)
{
        const Call *c = p->call;

        p->free_space = INT64_MAX;
        if (!c->ops->reserve_partial)
                return 0;
        return c->ops->reserve_partial(c->self, &p->spec, json_get_string(c->args, "user"), bytes, &p->free_space, err);
}

int partial_remove(Call *c, const char *key)
{
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;

        if (!key || strspn(key, "0123456789abcdef") != sizeof(p.key) - 1 || key[sizeof(p.key) - 1])
                return error_set_param(c->err, -EINVAL, "id",
                                       MSG(INVALID_ID_UPLOAD, "invalid id of an upload: see `pvesm transfer list`"));
        p.call = c;
        p.spec.filename = key;
        (void) memcpy(p.key, key, sizeof(p.key));
        TRY(take_lock(&p));
        return c->ops->remove_partial(c->self, key, c->err);
}

static int hash_file(Partial *p, const struct nettle_hash *hash, uint8_t *ret)
{
        const struct storaged_host *host = p->call->target->host;
        AUTO(freep) void *context = malloc(hash->context_size);
        AUTO(freep) uint8_t *buffer = malloc(READ_SIZE);
        off_t total = lseek(p->fd, 0, SEEK_END);
        ssize_t n;

        if (!context || !buffer)
                return -ENOMEM;
        hash->init(context);
        for (off_t at = 0; (n = TEMP_FAILURE_RETRY(pread(p->fd, buffer, READ_SIZE, at))) > 0; at += n) {
                hash->update(context, (size_t) n, buffer);
                if (host->progress(host->handle, (uint64_t) at, (uint64_t) total) != 0)
                        return -ECANCELED;
        }
        if (n < 0)
                return error_set(p->call->err, -EIO, "can't read '%s': %m", p->spec.filename);
        hash->digest(context, hash->digest_size, ret);
        return 0;
}

int partial_verify(Partial *p)
{
        const char *expected = json_get_string(p->call->args, "checksum");
        const char *algorithm = json_get_string(p->call->args, "algorithm");
        const struct nettle_hash *hash = algorithm ? nettle_lookup_hash(algorithm) : NULL;
        uint8_t digest[DIGEST_MAX];
        char hex[2 * DIGEST_MAX + 1] = "";

        if (!expected)
                return 0;
        if (hash && hash->digest_size <= DIGEST_MAX)
                TRY(hash_file(p, hash, digest));
        else
                return -EINVAL;
        for (size_t i = 0; i < hash->digest_size; i++)
                (void) snprintf(hex + 2 * i, 3, "%02x", digest[i]);
        if (strcasecmp(hex, expected) != 0)
                return error_set_param(p->call->err, -EBADMSG, "checksum",
                                       PUBLIC_MSG(CHECKSUM_MISMATCH, "checksum mismatch: the %s of '%s' is %s, not %s",
                                                  algorithm, name, found, value),
                                       algorithm, p->spec.filename, hex, expected);
        return 0;
}

int partial_publish(Partial *p, enum storaged_partial_step step)
{
        if (fsync(p->fd) < 0)
                return error_set(p->call->err, -errno, "can't write '%s': %m", p->spec.filename);
        TRY(partial_step(p, step, p->call->err));
        return call_reply_volume(p->call, p->volname);
}

void partial_discard(Partial *p)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) partial_step(p, STORAGED_PARTIAL_DISCARD, &ignored); /* a leftover file expires later */
}
