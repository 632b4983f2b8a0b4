/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The contents of a storage, with the calls that Proxmox VE's API has: list, allocate, free, copy, upload, prune, … */
#include <errno.h>
#include <strings.h>
#include <unistd.h>

#include "access/access.h"
#include "api/details.h"
#include "api/http/upload.h"
#include "api/params-decode.h"
#include "api/routes/volume-api.h"
#include "api/visible.h"
#include "api/volume-permission.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/config/traits.h"
#include "core/daemon.h"
#include "core/volume/prune.h"
#include "wire/json.h"
#include "wire/volname.h"

#include "core/config/config.h"

#define SECTOR_BYTES 512

static int run_prune(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        PruneCall call = { .storage = request_get(r, "storage"),
                           .is_dry_run = str_eq(r->route->method, "GET"),
                           .user = r->user };

        (void) ret;
        PARAMS_DECODE(&r->params, r->route->params, PruneCall, &call);
        TRY(job_prune(j, &call, err));
        if (call.is_dry_run) {
                const StrBuf *rows = job_get_text(j);

                TRY(strbuf_error(rows));
                request_on_volumes(r, &(Reply) { .raw = rows->data, .raw_len = rows->len }, NULL);
        }
        return 0;
}

static void alloc(Request *r)
{
        AUTO_JSON *args = params_to_args(&r->params, r->route->params);
        uint64_t size = json_get_uint(args, "size", 0), bytes = (uint64_t) params_get_int(&r->params, "bytes", 0);

        if (args && bytes > 0 && bytes != size && bytes + SECTOR_BYTES != size)
                request_fail_status(r, 400, "bytes", "invalid value %llu: use the bytes of 'size', %llu, or 512 fewer",
                                    (unsigned long long) bytes, (unsigned long long) size);
        else if (bytes > 0 &&
                 storage_has_trait(config_find(r->core->config, request_get(r, "storage")),
                                   STORAGED_TRAIT_SECTOR_SIZES) &&
                 json_add_uint(args, "size", bytes) < 0)
                request_fail(r, -ENOMEM, NULL);
        else
                volume_handle_args(r, VOLUME_ALLOC, NULL, TAKE(args));
}

/* --- upload */

const char *const upload_contents[] = { "iso", "vztmpl", "import", NULL };

/* A file may have any extension with which a listing of that content shows it. */
static const struct {
        const char *content, *ending;
} extensions[] = {
        { "iso", ".iso" },       { "iso", ".img" },        { "vztmpl", ".tar" },     { "vztmpl", ".tar.gz" },
        { "vztmpl", ".tar.xz" }, { "vztmpl", ".tar.zst" }, { "vztmpl", ".tar.bz2" }, { "import", ".ova" },
        { "import", ".qcow2" },  { "import", ".raw" },     { "import", ".vmdk" },    { NULL },
};

static bool has_extension_of(const char *content, const char *name)
{
        bool is_iso = str_eq(content, "iso"); /* upper or lower case */
        size_t len = strlen(name);

        for (size_t i = 0; extensions[i].content; i++) {
                size_t n = strlen(extensions[i].ending);

                if (str_eq(extensions[i].content, content) && len > n &&
                    (is_iso ? strcasecmp : strcmp)(name + len - n, extensions[i].ending) == 0)
                        return true;
        }
        return false;
}

/* `content` NULL: it is not known yet. */
static int refuse_extension(const char *content, const char *name, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf right = STRBUF_INIT;

        for (size_t i = 0; extensions[i].content; i++)
                if (!content || str_eq(extensions[i].content, content))
                        strbuf_addf(&right, "%s%s", right.len > 0 ? ", " : "", extensions[i].ending);
        if (strbuf_error(&right) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (content)
                return error_set_param(err, -EINVAL, "filename",
                                       PUBLIC_MSG(EXTENSION_WRONG,
                                                  "'%s' does not have a file name extension of content '%s': use %s",
                                                  value, content, text),
                                       name, content, right.data);
        return error_set_param(
                err, -EINVAL, "filename",
                MSG(NOT_FILE_NAME_EXTENSION_ISO_IMAGE,
                    "'%s' does not have the file name extension of an ISO image, a template or a disk image: use %s"),
                name, right.data);
}

int content_check_target(const Request *r, const char *content, const char *name, struct storaged_error *err)
{
        const char *id = request_get(r, "storage");
        const StorageConfig *s = config_find(r->core->config, id);

        if (access_require_content(r->core, r->user, id, content, 0, err) < 0)
                return -EACCES;
        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), id);
        if (!(s->contents & content_from_string(content)))
                return error_set_param(
                        err, -EINVAL, "content",
                        PUBLIC_MSG(CONTENT_NOT_ALLOWED, "storage '%s' does not allow content '%s'", storage, content),
                        id, content);
        return has_extension_of(content, name) ? 0 : refuse_extension(content, name, err);
}

static void on_space(void *userdata)
{
        request_wake_stream(userdata);
}

static bool is_resumable(const Request *r)
{
        return r->route->op == VOLUME_PARTIAL_APPEND;
}

/* `content` may come after the file. Only one fits the extension, and check_upload() compares them at the end. */
static int open_pipe(void *userdata, UploadPipeSpec *spec, UploadPipe **ret, struct storaged_error *err)
{
        Request *r = userdata;
        AUTO_JSON *partial = NULL;
        int n;

        for (size_t i = 0; !spec->content && upload_contents[i]; i++)
                if (has_extension_of(upload_contents[i], spec->filename))
                        spec->content = upload_contents[i];
        if (!spec->content)
                return refuse_extension(NULL, spec->filename, err);
        n = param_check(param_spec_find(r->route->params, "content"), spec->content, err);
        if (n >= 0)
                n = config_check_known(r->core, err);
        if (n >= 0)
                n = content_check_target(r, spec->content, spec->filename, err);
        if (n >= 0 && is_resumable(r))
                n = transfer_make_rest_args(r, spec->filename, &partial, err);
        spec->partial = partial;
        spec->storage = request_get(r, "storage");
        spec->user = r->user;
        spec->on_space = on_space;
        spec->userdata = r;
        return n < 0 ? n : upload_pipe_new(ret, r->core, spec, err);
}

int content_begin_upload(Request *r, uint64_t length, struct storaged_error *err)
{
        const StorageConfig *s;

        daemon_freshen(r->core);
        s = config_find(r->core->config, request_get(r, "storage"));
        /* A storage for guest disks only is refused as soon as the file begins. */
        if (!is_resumable(r) && s && s->type && !s->type->streams_upload &&
            (s->contents & ~(uint32_t) (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)))
                return upload_new(&r->upload, &r->core->paths, length, err);
        return upload_new_streamed(&r->upload, length, open_pipe, r);
}

static int check_upload(const Request *r, struct storaged_error *err)
{
        const char *algorithm = request_get(r, "checksum-algorithm"), *checksum = request_get(r, "checksum");
        int n = content_check_target(r, request_get(r, "content"), request_get(r, "filename"), err);

        if (n < 0)
                return n;
        if (!checksum != !algorithm)
                return error_set_param(
                        err, -EINVAL, checksum ? "checksum-algorithm" : "checksum",
                        MSG(CHECKSUM_ALGORITHM_MUST_GIVEN, "checksum and checksum-algorithm must be given together"));
        return checksum ? upload_verify(r->upload, algorithm, checksum, err) : 0;
}

static void upload(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *args = NULL;
        int n = r->upload ? check_upload(r, &err)
                          : error_set(&err, -EINVAL,
                                      MSG(BODY_UPLOAD_MUST_MULTIPART_FORM,
                                          "the body of an upload must be multipart/form-data"));

        if (n >= 0 && !upload_get_path(r->upload)) {
                upload_pipe_commit(upload_take_pipe(r->upload), params_get_bool(&r->params, "sync", false),
                                   request_on_reply, r);
                return;
        }
        if (n >= 0) {
                args = params_to_args(&r->params, r->route->params);
                n = args ? json_add_string(args, "path", upload_get_path(r->upload)) : -ENOMEM;
        }
        if (n < 0) {
                request_fail(r, n, &err);
                return;
        }
        upload_hand_over(r->upload); /* core removes the file in any case */
        volume_handle_args(r, VOLUME_UPLOAD, NULL, TAKE(args));
}

/* --- tables */

static const char *const contents[] = { "images", "rootdir", "iso",      "vztmpl", "backup", "snippets",
                                        "import", "vm-vol",  "vm-state", "ct-vol", NULL };
static const char *const formats[] = { "raw", "qcow2", "vmdk", "subvol", NULL };
static const char *const details[] = { "guest", "holders", "snapshots", NULL };
static const char *const guest_types[] = { "qemu", "lxc", "libvirt", NULL };
const char *const checksum_algorithms[] = { "md5", "sha1", "sha224", "sha256", "sha384", "sha512", NULL };

static const ParamSpec list_params[] = {
        { .name = "content",
          .type = PARAM_ENUM,
          .flags = PARAM_LIST,
          .values = contents,
          .arg = "contents",
          .description = "Only volumes of this kind." },
        { .name = "vmid", .type = PARAM_VMID, .arg = "vmid", .description = "Only volumes of this guest." },
        { .name = "details",
          .type = PARAM_ENUM,
          .flags = PARAM_LIST,
          .values = details,
          .description = "What to add to each volume; snapshots for at most 500 volumes." },
        { .name = "start", .type = PARAM_INTEGER, .max = INT32_MAX, .description = "Skip this many volumes." },
        { .name = "limit",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = INT32_MAX,
          .description = "At most this many volumes." },
        { 0 },
};
static const ParamSpec alloc_params[] = {
        { .name = "filename",
          .flags = PARAM_REQUIRED | PARAM_EMPTY,
          .max_length = 255,
          .arg = "filename",
          .description = "Name of the volume; empty: the next free one." },
        { .name = "vmid",
          .type = PARAM_VMID,
          .flags = PARAM_REQUIRED,
          .arg = "vmid",
          .description = "Guest that owns the volume." },
        { .name = "size",
          .type = PARAM_SIZE,
          .flags = PARAM_REQUIRED,
          .arg = "size",
          .description = "Size, such as 512M, 1.5G or 1T. A number without a unit is KiB." },
        { .name = "bytes",
          .type = PARAM_INTEGER,
          .min = SECTOR_BYTES,
          .max = INT64_MAX,
          .description = "Exact size of an image on dir, nfs or lvm: that of size, or 512 bytes less." },
        { .name = "format",
          .type = PARAM_ENUM,
          .values = formats,
          .arg = "format",
          .description = "Image format, if the name has no extension." },
        { .name = "delay",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = 30,
          .arg = "delay",
          .description = "If zeroing the volume takes more than this many seconds, return the task instead." },
        { 0 },
};
static const ParamSpec attribute_params[] = {
        { .name = "notes",
          .flags = PARAM_MULTILINE | PARAM_EMPTY,
          .max_length = 65536,
          .arg = "notes",
          .description = "Notes on the volume; empty: remove them." },
        { .name = "protected",
          .type = PARAM_BOOLEAN,
          .arg = "protected",
          .description = "Protect the volume from being removed." },
        { 0 },
};
static const ParamSpec free_params[] = {
        { .name = "delay",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = 30,
          .arg = "delay",
          .description = "Wait up to this many seconds for completion before returning the task." },
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .arg = "force",
          .description = "Destroy the volume although the configuration of a stopped guest names it." },
        IF_UNUSED_PARAM,
        RECLAIM_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec copy_params[] = {
        { .name = "target",
          .flags = PARAM_REQUIRED,
          .arg = "target",
          .complete = "storage",
          .description = "Storage or volume id for the copy, or a name on the same storage." },
        { .name = "target_node",
          .max_length = 63,
          .arg = "target_node",
          .complete = "node",
          .description = "Node for the copy; default: the node that copies it." },
        { .name = "snapshot",
          .max_length = 40,
          .arg = "snapshot",
          .description = "Copy this snapshot instead of the current state." },
        BWLIMIT_PARAM,
        SYNC_PARAM,
        { 0 },
};
static const ParamSpec prune_params[] = {
        OPTION(PruneCall, rule, "prune-backups", PARAM_STRING,
               "What to keep: keep-last=N,keep-daily=N,…; default: the storage's prune-backups."),
        OPTION(PruneCall, type, "type", PARAM_ENUM, "Only backups of this kind of guest.", .values = guest_types),
        OPTION(PruneCall, vmid, "vmid", PARAM_VMID, "Only backups of this guest."),
        { 0 },
};
static const ParamSpec upload_params[] = {
        { .name = "content",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = upload_contents,
          .arg = "content",
          .description = "Content type of the file." },
        { .name = "filename",
          .flags = PARAM_REQUIRED,
          .max_length = 255,
          .arg = "filename",
          .description = "The part with the file. Characters other than A-Z a-z 0-9 _ . - in its name are replaced." },
        { .name = "checksum",
          .max_length = 128,
          .description = "Checksum of the file in hexadecimal digits; must come before the file." },
        { .name = "checksum-algorithm",
          .type = PARAM_ENUM,
          .values = checksum_algorithms,
          .description = "Must come before the file." },
        SYNC_PARAM,
        { 0 },
};

#define BASE "/nodes/{node}/storage/{storage}"
#define AUDIT PERMIT("/storage/{storage}", PRIV_SEE_STORAGE)
#define SPACE PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE_SPACE)
#define TEMPLATE PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE_TEMPLATE)

const Route content_routes[] = {
        { "GET", BASE "/content", list_params, ROUTE_ETAG, .op = VOLUME_LIST, .permission = AUDIT,
          .description = "The volumes on the storage.", .handler = details_list_volumes },
        { "POST", BASE "/content", alloc_params, .op = VOLUME_ALLOC, .permission = SPACE,
          .description = "Creates a volume and returns its id.", .handler = alloc },
        { "GET", BASE "/content/{volume}", .op = VOLUME_STAT, .permission = PERMIT_VOLUME(PRIV_SEE_STORAGE),
          .description = "One volume.", .handler = volume_handle },
        { "PUT", BASE "/content/{volume}", attribute_params, .op = VOLUME_SET_ATTRIBUTES,
          .permission = PERMIT_VOLUME(PRIV_DATASTORE_ALLOCATE_SPACE),
          .description = "Changes notes and protection of the volume.", .handler = volume_handle },
        { "POST", BASE "/content/{volume}", copy_params, .op = VOLUME_COPY, .permission = PERMIT_ROOT,
          .description = "Copies the volume.", .handler = volume_handle },
        { "DELETE", BASE "/content/{volume}", free_params, .op = VOLUME_FREE,
          .permission = PERMIT_REMOVAL(volume_permit_free), .description = "Removes the volume.",
          .handler = volume_handle },
        { "GET", BASE "/prunebackups", prune_params, .permission = AUDIT,
          .description = "Shows which backups pruning would remove.",
          .job = { "prunebackups", "{storage}", run_prune } },
        { "DELETE", BASE "/prunebackups", prune_params, .permission = PERMIT_REMOVAL(volume_permit_prune),
          .description = "Removes the backups that the rule does not keep.",
          .job = { "prunebackups", "{storage}", run_prune } },
        { "POST", BASE "/upload", upload_params, ROUTE_UPLOAD, .permission = TEMPLATE,
          .description = "Uploads a file (multipart/form-data).", .handler = upload },
        { 0 },
};
