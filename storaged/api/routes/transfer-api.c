/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that reach a storage in several steps: resumable uploads, and downloads from a URL. */
#include <errno.h>
#include <nettle/nettle-meta.h>
#include <strings.h>

#include "access/access.h"
#include "api/http/upload.h"
#include "api/routes/volume-api.h"
#include "api/volume-permission.h"
#include "base/try.h"
#include "core/config/options.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/nodes/nodes.h"
#include "core/storage/storage.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/* Validates the checksum's form, so that a typing mistake is not noticed only after hours of transfer. */
static int check_checksum(const Request *r, struct storaged_error *err)
{
        const char *algorithm = request_get(r, "checksum-algorithm"), *checksum = request_get(r, "checksum");
        size_t length = algorithm ? 2 * (size_t) nettle_lookup_hash(algorithm)->digest_size : 0;

        if (!checksum != !algorithm)
                return error_set_param(
                        err, -EINVAL, checksum ? "checksum-algorithm" : "checksum",
                        MSG(CHECKSUM_ALGORITHM_MUST_GIVEN, "checksum and checksum-algorithm must be given together"));
        if (checksum && (strspn(checksum, "0123456789abcdefABCDEF") != length || checksum[length]))
                return error_set_param(
                        err, -EINVAL, "checksum",
                        MSG(INVALID_CHECKSUM_HEXADECIMAL, "invalid checksum '%s': %s has %zu hexadecimal digits"),
                        checksum, algorithm, length);
        return 0;
}

static int make_args(const Request *r, const char *filename, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = params_to_args(&r->params, r->route->params);
        AUTO(freep) char *name = NULL;
        int n = http_normalize_filename(filename, &name);

        if (n < 0)
                return error_set_param(err, -EINVAL, "filename", MSG(INVALID_FILE_NAME, "invalid file name '%s'"),
                                       filename);
        TRY(content_check_target(r, request_get(r, "content"), name, err));
        TRY(check_checksum(r, err));
        JSON_SET(args, J_STRING("filename", name), J_STRING("user", r->user));
        *ret = TAKE(args);
        return 0;
}

/* --- receiving uploads that can be resumed after an interruption */

static void on_offset(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AUTO_JSON *o = NULL;

        if (err || json_parse(reply->raw, reply->raw_len, &o) < 0 || !o)
                request_fail(userdata, -ENOMEM, err);
        else
                request_reply(userdata, JSON_WITH(o, J_UINT("piece", REQUEST_BODY_MAX)));
}

static void handle_partial(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        VolumeCall call = { .op = (enum volume_op) r->route->op,
                            .storage = request_get(r, "storage"),
                            .user = r->user };
        AUTO(closep) int piece = -EBADF;
        AUTO_JSON *args = NULL;
        int n = make_args(r, request_get(r, "filename"), &args, &err);

        if (n >= 0 && !str_eq(r->route->method, "GET"))
                n = node_check_quorum(r->core, config_find(r->core->config, call.storage), &err);
        if (n >= 0 && (r->route->flags & ROUTE_BYTES))
                n = piece = fs_open_memory(r->input.data, r->input.len);
        strbuf_deinit(&r->input);
        if (n < 0) {
                request_fail(r, n, &err);
                return;
        }
        call.args = args;
        call.stream_fd = &piece;
        volume_call(r->core, &call, call.op == VOLUME_PARTIAL_APPEND ? on_offset : request_on_reply, r);
}

int transfer_make_rest_args(const Request *r, const char *filename, json_object **ret, struct storaged_error *err)
{
        for (const ParamSpec *p = r->route->params; p->name; p++) {
                const char *value = str_eq(p->name, "filename") ? filename : request_get(r, p->name);

                if (!value && (p->flags & PARAM_REQUIRED))
                        return error_set_param(err, -EINVAL, p->name,
                                               MSG(MISSING_QUERY, "'%s' is missing in the query"), p->name);
                if (value && param_check(p, value, err) < 0)
                        return err->code;
        }
        return make_args(r, filename, ret, err);
}

/*
 * Completes the upload. Parameters in the request's body are refused, because the worker got its arguments before the
 * body arrived, and so would not verify a checksum that is given there.
 */
static void finish_rest(Request *r)
{
        if (!r->upload || upload_has_fields(r->upload))
                request_fail_status(r, 400, NULL,
                                    "the body must have only the file: put the parameters into the query");
        else
                upload_pipe_commit(upload_take_pipe(r->upload), true, request_on_reply, r);
}

static void remove_upload(Request *r)
{
        volume_handle_args(r, VOLUME_PARTIAL_REMOVE, NULL, JSON_OBJECT(J_STRING("key", request_get(r, "id"))));
}

/* --- the route download-url, which downloads a file from a URL to a storage */

/* Checks the URL, and adds what storaged-fetch needs to reach it. */
static int prepare_fetch(Job *j, const Request *r, json_object *args, struct storaged_error *err)
{
        const char *url = request_get(r, "url");
        AUTO(freep) char *program = core_locate_file(r->core, "storaged-fetch");
        AUTO_JSON *options = NULL;

        if (strncasecmp(url, "http://", strlen("http://")) != 0 &&
            strncasecmp(url, "https://", strlen("https://")) != 0)
                return error_set_param(
                        err, -EINVAL, "url",
                        MSG(INVALID_URL_MUST_BEGIN_HTTP_HTTPS, "invalid URL: it must begin with http:// or https://"));
        TRY(job_read_options(j, &options, err));
        if (!program)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        JSON_SET(args, J_STRING("program", program), J_TEXT("proxy", json_get_string(options, "http_proxy")));
        return 0;
}

static int run_prepare(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        TRY(make_args(data, request_get(data, "filename"), ret, err));
        return prepare_fetch(j, data, *ret, err);
}

static void on_prepared(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;

        if (err || r->core->is_stopping)
                request_fail(r, -EAGAIN, err);
        else
                volume_handle_args(r, VOLUME_FETCH, NULL, json_object_get(reply->data));
}

static void download_url(Request *r)
{
        JobSpec spec = { .name = "download", .id = request_get(r, "storage"), .run = run_prepare, .data = r };

        job_begin(r->core, &spec, on_prepared, r);
}

/*
 * Queries a URL for information about its file. The query needs a worker but no particular storage. So it uses a worker
 * for the type of the storage `local`, which every node has.
 */
static int run_query(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = params_to_args(&r->params, r->route->params);
        const Type *type = schema_find(r->core->schema, CONFIG_LOCAL_TYPE);
        int n = args ? prepare_fetch(j, r, args, err) : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        if (n < 0)
                return n;
        if (!type || !type->has_plugin)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CANNOT_QUERY_URL, "can't query a URL: the plugin for type '" CONFIG_LOCAL_TYPE
                                                       "' is not installed"));
        return job_worker(j, type, NULL, &(StorageCall) { .op = "query_url", .args = args, .fd = -1 }, ret, err);
}

/*
 * Checks that the caller may use the node's network. A download lets the caller send requests into the node's networks.
 */
static int may_use_network(const Request *r, struct storaged_error *err)
{
        if (access_may(r->core, r->user, PRIV_SYS_AUDIT, "/", NULL) &&
            access_may(r->core, r->user, PRIV_SYS_MODIFY, "/", NULL))
                return 0;
        return access_require(r->core, r->user, PRIV_SYS_ACCESS_NETWORK, "/nodes",
                              r->to_node ? r->to_node : r->core->node, err);
}

/* --- the route import-metadata, which describes an appliance that can be imported */

static void describe_appliance(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, &err);
        AUTO(freep) char *program = core_locate_file(r->core, "storaged-ovf");
        AUTO_JSON *args = json_empty_object();

        if (!volname)
                request_fail(r, -EINVAL, &err);
        else
                volume_handle_args(r, VOLUME_APPLIANCE, volname,
                                   program ? JSON_WITH(TAKE(args), J_STRING("program", program)) : NULL);
}

/* --- the tables of parameters and routes */

static const char *const compressions[] = { "gz", "zst", "bz2", "lzo", NULL };

#define P_CONTENT                    \
        { .name = "content",         \
          .type = PARAM_ENUM,        \
          .flags = PARAM_REQUIRED,   \
          .values = upload_contents, \
          .arg = "content",          \
          .description = "Content type of the file." }
#define P_FILENAME                 \
        { .name = "filename",      \
          .flags = PARAM_REQUIRED, \
          .max_length = 255,       \
          .description = "Name of the file. Characters other than A-Z a-z 0-9 _ . - are replaced." }
#define P_KEY                      \
        { .name = "key",           \
          .flags = PARAM_REQUIRED, \
          .max_length = 128,       \
          .arg = "key",            \
          .description = "Any text that identifies this version of the file, such as its size and time." }
#define P_CHECKSUM { .name = "checksum", .max_length = 128, .arg = "checksum", .description = "In hexadecimal digits." }
#define P_ALGORITHM                      \
        { .name = "checksum-algorithm",  \
          .type = PARAM_ENUM,            \
          .values = checksum_algorithms, \
          .arg = "algorithm",            \
          .description = "Algorithm of the checksum." }
#define P_BYTES(key, text)         \
        { .name = key,             \
          .type = PARAM_INTEGER,   \
          .flags = PARAM_REQUIRED, \
          .max = INT64_MAX,        \
          .arg = key,              \
          .description = text }
#define P_URL { .name = "url", .flags = PARAM_REQUIRED, .arg = "url", .description = "An http or https URL." }
#define P_VERIFY                         \
        { .name = "verify-certificates", \
          .type = PARAM_BOOLEAN,         \
          .arg = "verify",               \
          .description = "Verify the server's certificate; default: 1." }

static const ParamSpec appliance_params[] = { VOLUME_PARAM, { 0 } };
static const ParamSpec query_params[] = { P_URL, P_VERIFY, { 0 } };
static const ParamSpec partial_params[] = { P_CONTENT, P_FILENAME, P_KEY, { 0 } };
static const ParamSpec append_params[] = {
        P_CONTENT,
        P_FILENAME,
        P_KEY,
        P_BYTES("offset", "Bytes that have arrived so far."),
        { .name = "size",
          .type = PARAM_INTEGER,
          .max = INT64_MAX,
          .arg = "size",
          .description = "Bytes of the whole file. The piece is refused if they don't fit." },
        { 0 },
};
static const ParamSpec finish_params[] = { P_CONTENT,  P_FILENAME,  P_KEY, P_BYTES("size", "Bytes of the whole file."),
                                           P_CHECKSUM, P_ALGORITHM, { 0 } };
static const ParamSpec rest_params[] = {
        P_CONTENT,
        P_FILENAME,
        P_KEY,
        P_BYTES("offset", "Where the rest begins: the checkpoint."),
        P_BYTES("size", "Bytes of the whole file."),
        P_CHECKSUM,
        P_ALGORITHM,
        { 0 },
};
static const ParamSpec url_params[] = {
        P_URL,
        P_CONTENT,
        P_FILENAME,
        P_CHECKSUM,
        P_ALGORITHM,
        { .name = "compression",
          .type = PARAM_ENUM,
          .values = compressions,
          .arg = "compression",
          .description = "Decompress the file after its checksum is verified." },
        P_VERIFY,
        { 0 },
};

#define BASE "/nodes/{node}/storage/{storage}"
#define TEMPLATE PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE_TEMPLATE)
#define NETWORK_TEXT "Sys.AccessNetwork on /nodes/{node}, or Sys.Audit and Sys.Modify on /"

const Route transfer_routes[] = {
        { "GET", BASE "/partial", partial_params, .op = VOLUME_PARTIAL_APPEND, .permission = TEMPLATE,
          .description = "How much of a resumable upload has arrived.", .handler = handle_partial },
        { "PUT", BASE "/partial", append_params, ROUTE_BYTES, .op = VOLUME_PARTIAL_APPEND, .permission = TEMPLATE,
          .description = "Appends the body to a resumable upload.", .handler = handle_partial },
        { "POST", BASE "/partial", finish_params, .op = VOLUME_PARTIAL_FINISH, .permission = TEMPLATE,
          .description = "Verifies a resumable upload and makes it a volume, replacing one of that name.",
          .handler = handle_partial },
        { "POST", BASE "/partial-rest", rest_params, ROUTE_UPLOAD, .op = VOLUME_PARTIAL_APPEND, .permission = TEMPLATE,
          .description =
                  "Sends the rest of a resumable upload, and makes it a volume. All but the file goes into the query.",
          .handler = finish_rest },
        { "DELETE", BASE "/partial", partial_params, .op = VOLUME_PARTIAL_DISCARD, .permission = TEMPLATE,
          .description = "Discards a resumable upload.", .handler = handle_partial },
        { "GET", BASE "/uploads", .op = VOLUME_PARTIAL_LIST,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_AUDIT),
          .description = "The unfinished resumable uploads and downloads of all users.",
          .handler = volume_handle_storage },
        { "DELETE", BASE "/uploads/{id}", .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Removes an unfinished upload or download of any user.", .handler = remove_upload },
        { "POST", BASE "/download-url", url_params,
          .permission =
                  PERMIT_AND("/storage/{storage}", PRIV_DATASTORE_ALLOCATE_TEMPLATE, may_use_network, NETWORK_TEXT),
          .description = "Downloads a file from a URL to the storage.", .handler = download_url },
        { "GET", BASE "/import-metadata", appliance_params, .permission = PERMIT_VOLUME(PRIV_SEE_STORAGE),
          .description = "The guest that an OVA or OVF file describes.", .handler = describe_appliance },
        { "GET", "/nodes/{node}/query-url-metadata", query_params,
          .permission = PERMIT_IF(may_use_network, NETWORK_TEXT),
          .description = "Name, size and media type of the file at a URL.", .job = { "query-url", NULL, run_query } },
        { 0 },
};
