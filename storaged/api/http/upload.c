/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file may be larger than memory, so it is passed on piece by piece; the other fields are small and
 * become ordinary parameters. libmicrohttpd can't answer before the body has ended. So the first failure is kept, the
 * file is discarded at once, and the rest of the body is dropped. Invariant: while an Upload has a path, the file
 * there is its own and has mode 0600.
 */
#include "api/http/upload.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <nettle/nettle-meta.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/fs.h"
#include "base/message.h"
#include "base/str.h"
#include "wire/json.h"
#include "wire/protocol/http.h"

#define UPLOAD_DIGEST_MAX 64
#define UPLOAD_FIELD_MAX PARAM_LENGTH_MAX

struct Upload {
        char *path; /* of the spool file, which it owns; NULL: none, or handed over */
        int fd;
        upload_open_fn open_pipe; /* NULL: it is spooled */
        void *userdata;
        UploadPipe *pipe;
        uint64_t expected, size;
        char *file_name; /* normalized; set when the file begins */
        char *sent_name; /* as received */
        Params fields;
        char *field_name; /* the field that is arriving */
        StrBuf field;
        const struct nettle_hash *hash; /* NULL: no checksum-algorithm before the file */
        void *hash_context;
        struct storaged_error err; /* the first failure */
};

static int spool_directory(const Paths *paths, char **ret)
{
        return str_printf(ret, "%s/upload", paths->lib);
}

void upload_clean_spool(const Paths *paths)
{
        AUTO(freep) char *directory = NULL;
        struct dirent *entry;
        DIR *d;

        if (spool_directory(paths, &directory) < 0)
                return;
        d = opendir(directory);
        if (!d)
                return;
        while ((entry = readdir(d)))
                if (str_skip(entry->d_name, "spool-"))
                        (void) unlinkat(dirfd(d), entry->d_name, 0); /* a file that stays does no harm */
        (void) closedir(d);
}

int upload_new(Upload **ret, const Paths *paths, uint64_t length, struct storaged_error *err)
{
        AUTO(upload_freep) Upload *u = calloc(1, sizeof(*u));
        AUTO(freep) char *directory = NULL;
        struct statvfs fs;
        int r;

        if (!u)
                return -ENOMEM;
        u->fd = -EBADF;
        r = spool_directory(paths, &directory);
        if (r >= 0)
                r = fs_mkdir_p(directory, 0700);
        if (r < 0)
                return error_set(err, r,
                                 MSG(CANNOT_CREATE_SPOOL_DIRECTORY, "can't create the spool directory in %s: %s"),
                                 paths->lib, strerror(-r));
        if (length > 0 && statvfs(directory, &fs) == 0 && (uint64_t) fs.f_bavail * fs.f_frsize < length)
                return error_set(err, -ENOSPC,
                                 MSG(UPLOAD_HAS_BYTES, "the upload has %llu bytes, but %s has only %llu bytes free"),
                                 (unsigned long long) length, directory,
                                 (unsigned long long) fs.f_bavail * fs.f_frsize);
        r = str_printf(&u->path, "%s/spool-XXXXXX", directory);
        if (r < 0)
                return r;
        u->fd = mkostemp(u->path, O_CLOEXEC); /* mode 0600 */
        if (u->fd < 0) {
                r = -errno;
                free(TAKE(u->path));
                return error_set(err, r, MSG(CANNOT_CREATE_SPOOL_FILE, "can't create a spool file in %s: %s"),
                                 directory, strerror(-r));
        }
        *ret = TAKE(u);
        return 0;
}

int upload_new_streamed(Upload **ret, uint64_t length, upload_open_fn open_pipe, void *userdata)
{
        Upload *u = malloc(sizeof(*u));

        if (!u)
                return -ENOMEM;
        *u = (Upload) { .fd = -EBADF,
                        .open_pipe = open_pipe,
                        .userdata = userdata,
                        .expected = length,
                        .err = STORAGED_ERROR_INIT };
        *ret = u;
        return 0;
}

static void discard_file(Upload *u)
{
        u->pipe = upload_pipe_free(u->pipe);
        if (u->path)
                (void) unlink(u->path); /* if this fails, the next start cleans up */
        free(TAKE(u->path));
        closep(&u->fd);
        u->fd = -EBADF;
}

Upload *upload_free(Upload *u)
{
        if (!u)
                return NULL;
        discard_file(u);
        free(u->file_name);
        free(u->sent_name);
        free(u->field_name);
        strbuf_deinit(&u->field);
        params_deinit(&u->fields);
        free(u->hash_context);
        free(u);
        return NULL;
}

void upload_fail(Upload *u, int code, const char *param, const char *text)
{
        if (u->err.code < 0)
                return;
        (void) error_set_param(&u->err, code, param, "%s", text);
        discard_file(u);
}

/* The field that was arriving is complete. */
static void end_field(Upload *u)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *value = u->field.data ? u->field.data : "";
        int r;

        if (!u->field_name || u->err.code < 0)
                return;
        if (strbuf_error(&u->field) < 0)
                upload_fail(u, -ENOMEM, NULL, MSG(OUT_OF_MEMORY, "out of memory"));
        else if (!json_is_utf8(value, u->field.len))
                upload_fail(u, -EINVAL, u->field_name, "is not UTF-8, or contains a NUL byte");
        r = u->err.code < 0 ? 0 : params_add(&u->fields, u->field_name, value, &err);
        if (r < 0)
                upload_fail(u, r, err.param, err.text);
        free(TAKE(u->field_name));
        strbuf_deinit(&u->field);
}

static void take_field(Upload *u, const char *name, const char *data, uint64_t offset, size_t len)
{
        if (offset == 0 && (!u->field_name || !str_eq(u->field_name, name) || u->field.len > 0)) {
                end_field(u);
                u->field_name = strdup(name);
                if (!u->field_name)
                        upload_fail(u, -ENOMEM, NULL, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        if (u->field.len + len > UPLOAD_FIELD_MAX)
                upload_fail(u, -EINVAL, name, MSG(TOO_LONG, "is too long"));
        else
                strbuf_add(&u->field, data, len);
}

static void begin_hash(Upload *u)
{
        const char *algorithm = params_get(&u->fields, "checksum-algorithm");

        u->hash = algorithm ? nettle_lookup_hash(algorithm) : NULL;
        if (!u->hash)
                return;
        u->hash_context = malloc(u->hash->context_size);
        if (!u->hash_context) {
                upload_fail(u, -ENOMEM, NULL, MSG(OUT_OF_MEMORY, "out of memory"));
                return;
        }
        u->hash->init(u->hash_context);
}

/* libmicrohttpd calls twice for offset 0 if at first it had only the head of the part. */
static bool is_same_file(const Upload *u, const char *file_name)
{
        return u->sent_name && u->size == 0 && str_eq(u->sent_name, file_name);
}

static void begin_pipe(Upload *u)
{
        UploadPipeSpec spec = { .content = params_get(&u->fields, "content"),
                                .filename = u->file_name,
                                .expected = u->expected };

        (void) u->open_pipe(u->userdata, &spec, &u->pipe, &u->err);
}

static void begin_file(Upload *u, const char *name, const char *file_name)
{
        int r;

        end_field(u);
        if (u->file_name) {
                upload_fail(u, -EINVAL, name, "only one file can be sent in one request");
                return;
        }
        if (!str_eq(name, "filename")) {
                upload_fail(u, -EINVAL, name, "the file must be in the part 'filename'");
                return;
        }
        u->sent_name = strdup(file_name);
        r = json_is_utf8(file_name, strlen(file_name)) ? http_normalize_filename(file_name, &u->file_name) : -EINVAL;
        if (!u->sent_name || r == -ENOMEM)
                upload_fail(u, -ENOMEM, NULL, MSG(OUT_OF_MEMORY, "out of memory"));
        else if (r < 0)
                upload_fail(u, -EINVAL, "filename",
                            MSG(NOT_VALID_FILE_NAME_TOO_LONG, "is not a valid file name, or too long"));
        else
                begin_hash(u);
        if (u->open_pipe && u->err.code >= 0)
                begin_pipe(u);
}

static void take_file(Upload *u, const char *data, size_t len)
{
        const struct storaged_error *refusal = u->pipe ? upload_pipe_get_refusal(u->pipe) : NULL;
        int r = 0;

        if (refusal)
                upload_fail(u, refusal->code, NULL, refusal->text);
        else if (u->pipe)
                upload_pipe_write(u->pipe, data, len);
        else
                r = fs_write_all(u->fd, data, len);
        if (r == -ENOSPC || r == -EDQUOT)
                upload_fail(u, -ENOSPC, NULL,
                            MSG(NO_SPACE_LEFT_SPOOL_DIRECTORY, "no space left in the spool directory for uploads"));
        else if (r < 0)
                upload_fail(u, r, NULL,
                            MSG(CANNOT_WRITE_SPOOL_FILE_UPLOAD, "can't write the spool file of the upload"));
        if (u->err.code < 0)
                return;
        u->size += len;
        if (u->hash_context)
                u->hash->update(u->hash_context, len, (const uint8_t *) data);
}

void upload_take(Upload *u, const char *name, const char *file_name, const char *data, uint64_t offset, size_t len)
{
        if (u->err.code < 0)
                return;
        if (!name || !*name) {
                upload_fail(u, -EINVAL, NULL, "a part of the body has no name");
                return;
        }
        if (!file_name) {
                take_field(u, name, data, offset, len);
                return;
        }
        if (offset == 0 && !is_same_file(u, file_name))
                begin_file(u, name, file_name);
        if (u->err.code >= 0 && len > 0)
                take_file(u, data, len);
}

int upload_finish(Upload *u, Params *params, struct storaged_error *err)
{
        int r = 0;

        end_field(u);
        if (u->err.code >= 0 && !u->file_name)
                upload_fail(u, -EINVAL, "filename", "the body does not contain a file");
        if (u->err.code < 0) {
                *err = u->err;
                return err->code;
        }
        for (size_t i = 0; r >= 0 && i < u->fields.n; i++)
                r = params_add(params, u->fields.items[i].name, u->fields.items[i].value, err);
        return r < 0 ? r : params_add(params, "filename", u->file_name, err);
}

int upload_verify(const Upload *u, const char *algorithm, const char *checksum, struct storaged_error *err)
{
        uint8_t digest[UPLOAD_DIGEST_MAX];
        char hex[UPLOAD_DIGEST_MAX * 2 + 1] = "";

        if (!u->hash || !u->hash_context || !str_eq(u->hash->name, algorithm))
                return error_set_param(err, -EINVAL, "checksum-algorithm", "must come before the file in the body");
        u->hash->digest(u->hash_context, u->hash->digest_size, digest);
        for (size_t i = 0; i < u->hash->digest_size; i++)
                (void) snprintf(hex + 2 * i, 3, "%02x", digest[i]);
        if (strcasecmp(hex, checksum) != 0)
                return error_set_param(err, -EINVAL, "checksum",
                                       MSG(RECEIVED_FILE, "the %s of the received file is %s, not %s"), algorithm, hex,
                                       checksum);
        return 0;
}

bool upload_has_fields(const Upload *u)
{
        return u->fields.n > 0;
}

bool upload_is_full(const Upload *u)
{
        return u->pipe && upload_pipe_is_full(u->pipe);
}

const struct storaged_error *upload_get_error(const Upload *u)
{
        return u->err.code < 0 ? &u->err : NULL;
}

UploadPipe *upload_take_pipe(Upload *u)
{
        return TAKE(u->pipe);
}

const char *upload_get_path(const Upload *u)
{
        return u->path;
}

void upload_hand_over(Upload *u)
{
        free(TAKE(u->path));
        closep(&u->fd);
        u->fd = -EBADF;
}
