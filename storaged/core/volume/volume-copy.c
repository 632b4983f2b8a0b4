/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copying a volume to a storage of any type: one worker exports a stream, another one imports it, and a socket pair
 * connects them; host/worker/transfer.c has the shortcuts that they take. If the copy is for another node, that node
 * imports it (far-import.c). The format of the stream is the first one that the source can export and the target can
 * import.
 */
#include "core/module.h"
#include "core/volume/volume-job.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/foreign.h"
#include "core/config/guest-files.h"
#include "core/config/traits.h"
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/nodes/far-import.h"
#include "core/nodes/node-call.h"
#include "core/nodes/nodes.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

typedef struct Copy {
        VolumeJob *request;
        char *target_storage, *target_volname; /* volname NULL: derived from the source's */
        char *node;                            /* that gets the copy; NULL: this one */
        char *stream;                          /* its format */
        bool with_snapshots, allow_rename;
        bool is_rebuilt; /* to leave its dirty bitmaps behind */
        bool is_local;   /* the importer is a worker here that may read the source itself */
        int out, in;     /* the stream's ends for the two workers */
        CallLock moment; /* the target's, while the importer wants it */
        FarImport far;   /* the importer of another node */
        char *volid;     /* of the copy */
        Limit *limit;    /* paces that importer, or else the exporter */
} Copy;

static void copy_free(void *data)
{
        Copy *copy = data;

        call_lock_deinit(&copy->moment);
        closep(&copy->out);
        closep(&copy->in);
        (void) limit_free(copy->limit);
        free(copy->target_storage);
        free(copy->target_volname);
        free(copy->node);
        free(copy->stream);
        free(copy->far.upid);
        free(copy->volid);
        volume_job_free(copy->request);
        free(copy);
}

/* --- which stream, which name */

/* `word` ends at a space or at the end of its own list. */
static bool has_word(const char *words, const char *word)
{
        size_t len = strcspn(word, " ");

        for (const char *w = words; *w; w += strspn(w, " ")) {
                size_t n = strcspn(w, " ");

                if (n == len && strncmp(w, word, len) == 0)
                        return true;
                w += n;
        }
        return false;
}

/* A type can import any stream that it exports for one of its own formats. */
static bool type_takes(const Type *t, const char *stream, bool with_snapshots)
{
        for (size_t i = 0; i < t->n_features; i++)
                if (has_word(with_snapshots ? t->features[i].exports_with_snapshots : t->features[i].exports, stream))
                        return true;
        return false;
}

/* The first of `words` that the type can import, or NULL. */
static const char *first_taken(const char *words, const Type *t, bool with_snapshots)
{
        while (*words && !type_takes(t, words, with_snapshots)) {
                words += strcspn(words, " ");
                words += strspn(words, " ");
        }
        return *words ? words : NULL;
}

/* The whole file with its snapshots if both types know its format and it has no backing file; else its contents. */
static int pick_stream(Copy *copy, const Type *from, const Type *to, json_object *row, struct storaged_error *err)
{
        const char *format = json_get_string(row, "format"), *stream = NULL;
        const Feature *f = type_find_feature(from, str_eq(format, "snippet") ? "iso" : format, false); /* plain files */

        if (!f)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(VOLUME_FORMAT_CANNOT_COPIED, "volume of format '%s' can't be copied"),
                                 format ? format : "?");
        if (!json_get_string(row, "parent") && !copy->is_rebuilt && !json_get(copy->request->args, "snapshot"))
                stream = first_taken(f->exports_with_snapshots, to, true);
        copy->with_snapshots = stream != NULL;
        if (!stream)
                stream = first_taken(f->exports, to, false);
        if (!stream)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(TYPE_CANNOT_IMPORT_STREAM_EXPORTS,
                                     "type '%s' can't import any stream that type '%s' exports for '%s'"),
                                 to->name, from->name, format);
        copy->stream = strndup(stream, strcspn(stream, " "));
        return copy->stream ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

/* The source's name in the target's naming scheme. The copy of a template is an ordinary volume. */
static int derive_name(Copy *copy, const Type *from, const Type *to, struct storaged_error *err)
{
        const char *source = copy->request->volname, *prefix, *rest;
        struct storaged_volname v;
        char *dot;
        int r = volname_parse(from->naming, source, &v, err);

        if (r < 0)
                return r;
        if (!(v.content & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR))) {
                if (to->naming != from->naming)
                        return error_set(err, -EOPNOTSUPP,
                                         MSG(CAN_ONLY_COPIED_FILE_BASED_STORAGE,
                                             "'%s' can only be copied to a file-based storage, not to type '%s'"),
                                         source, to->name);
                copy->target_volname = strdup(source);
                return copy->target_volname ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        dot = type_has_files(from) ? strrchr(v.name, '.') : NULL;
        if (dot)
                *dot = '\0';
        rest = str_skip(v.name, "base-") ?: str_skip(v.name, "basevol-");
        prefix = !rest ? "" : str_eq(v.format, "subvol") ? "subvol-" : "vm-";
        if (!type_has_files(to))
                r = str_printf(&copy->target_volname, "%s%s", prefix, rest ? rest : v.name);
        else if (copy->is_rebuilt)
                r = str_printf(&copy->target_volname, "%u/%s%s.qcow2", v.vmid, prefix, rest ? rest : v.name);
        else
                r = str_printf(&copy->target_volname, "%u/%s%s.%.*s", v.vmid, prefix, rest ? rest : v.name,
                               (int) strcspn(copy->stream, "+"),
                               str_eq(copy->stream, "tar+size") ? "subvol" : copy->stream);
        return r < 0 ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

/* Containers need raw volumes, and so does saved memory. */
static int make_name_thin(Copy *copy, const Core *c, json_object *row, struct storaged_error *err)
{
        AUTO(freep) char *name = TAKE(copy->target_volname);
        char node[GUEST_NODE_MAX];
        const char *kind = NULL;
        int r = guests_find_node(&c->paths, GUESTS_GLANCE, (uint32_t) json_get_uint(row, "vmid", 0), c->node, node,
                                 &kind);
        bool is_disk = (r == -ENOENT || str_eq(kind, "qemu-server")) && !strstr(name, "-state-");

        r = str_printf(&copy->target_volname, "%s%s", name, is_disk && !str_ends_with(name, ".qcow2") ? ".qcow2" : "");
        return r < 0 ? error_oom(err) : 0;
}

/* As far as this node can tell: whether another node can use the target is decided there. */
static const StorageConfig *find_target(const Copy *copy, Core *c, struct storaged_error *err)
{
        const StorageConfig *to;

        if (!copy->node)
                return core_find_usable(c, copy->target_storage, err);
        to = config_find(c->config, copy->target_storage);
        if (!to)
                (void) error_set_param(err, -ENOENT, "target",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       copy->target_storage);
        else if (storage_is_foreign(c->schema, to))
                (void) storage_refuse_unserved(c->schema, to, c->node, err);
        else if (!to->type || !to->type->has_plugin)
                (void) error_set_param(err, -EOPNOTSUPP, "target",
                                       "storage '%s': " PUBLIC_MSG(NO_PLUGIN_ON_NODE,
                                                                   "no plugin for type '%s' is installed on node '%s'",
                                                                   type, node),
                                       copy->target_storage, to->type_name, c->node);
        else if (!storage_config_is_enabled_on(to, copy->node))
                (void) error_set_param(
                        err, -EINVAL, "target",
                        PUBLIC_MSG(STORAGE_NOT_ON_NODE, "storage '%s' is not available on node '%s'", storage, node),
                        copy->target_storage, copy->node);
        else
                return to;
        return NULL;
}

/* As in Proxmox VE, a target may be a name on the source's storage. A storage of that name comes first. */
static bool is_volume_name(const Copy *copy, const Core *c, const char *target)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *from = config_find(c->config, copy->request->storage);
        struct storaged_volname v;

        return from && from->type && !config_find(c->config, target) &&
               (strchr(target, '/') || volname_parse(from->type->naming, target, &v, &ignored) >= 0);
}

static int parse_target(Copy *copy, Core *c, struct storaged_error *err)
{
        const char *target = json_get_string(copy->request->args, "target"), *volname = NULL;
        const char *node = json_get_string(copy->request->args, "target_node");
        char id[STORAGE_ID_MAX];
        int r = node ? node_locate(c, "target_node", node, err) : 0;

        if (r < 0)
                return r;
        if (r == NODE_E_OTHER && !(copy->node = strdup(node)))
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!target || !*target)
                return error_set_param(err, -EINVAL, "target",
                                       MSG(NO_TARGET_STORAGE_VOLUME_GIVEN, "no target storage or volume was given"));
        if (strchr(target, ':')) {
                r = volid_split(target, id, &volname, err);
                if (r < 0) {
                        (void) snprintf(err->param, sizeof(err->param), "%s", "target");
                        return r;
                }
        } else if (is_volume_name(copy, c, target)) {
                (void) snprintf(id, sizeof(id), "%s", copy->request->storage);
                volname = target;
        }
        copy->target_volname = volname ? strdup(volname) : NULL;
        copy->target_storage = strdup(volname ? id : target);
        if (!copy->target_storage || (volname && !copy->target_volname))
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        copy->allow_rename = !volname;
        return find_target(copy, c, err) ? 0 : err->code;
}

/* The backups of the copy's guest would find the names of their bitmaps taken. Only the file has internal snapshots. */
static bool can_shed_bitmaps(Job *j, const Copy *copy, json_object *row)
{
        const VolumeCall call = { VOLUME_LIST_SNAPSHOTS, copy->request->storage, copy->request->volname };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *snapshots = NULL;

        return json_get(row, "bitmaps") && json_get(row, "file-size") && !json_get(row, "parent") &&
               !json_get(row, "image-encrypted") && job_volume(j, &call, &snapshots, &ignored) >= 0 &&
               json_count_rows(snapshots) == 0;
}

/* row: what the storage says about the source */
static int plan(Job *j, Copy *copy, json_object *row, struct storaged_error *err)
{
        const bool is_rebuilt = can_shed_bitmaps(j, copy, row);
        Core *c = job_get_core(j);
        const StorageConfig *from = core_find_usable(c, copy->request->storage, err);
        const StorageConfig *to = from ? find_target(copy, c, err) : NULL;
        int r = to ? node_check_quorum(c, to, err) : err->code;

        copy->is_rebuilt = is_rebuilt;
        if (r >= 0)
                r = MODULES_CHECK(check_new_volume, c, copy->target_storage, err);
        if (r >= 0)
                r = pick_stream(copy, from->type, to->type, row, err);
        copy->is_local = !copy->node && storage_has_trait(to, STORAGED_TRAIT_HOST_STREAMS);
        if (r >= 0 && !copy->target_volname)
                r = derive_name(copy, from->type, to->type, err)
                            ?: storage_is_thin(to) ? make_name_thin(copy, c, row, err)
                                                   : 0;
        if (r >= 0)
                job_log(j, "copy to '%s:%s'%s%s as %s", copy->target_storage, copy->target_volname,
                        copy->node ? " on node " : "", copy->node ? copy->node : "", copy->stream);
        if (r >= 0 && copy->with_snapshots && json_get(row, "bitmaps"))
                job_log(j, "warning: the copy gets the dirty bitmaps, too: for another guest, run `qemu-img bitmap "
                           "--remove`");
        return r;
}

/* --- the work */

static json_object *stream_args(const Copy *copy, const char *volname, bool allow_rename)
{
        AUTO_JSON *o = json_object_new_object();
        int r = json_add_string(o, "volume", volname);

        if (r >= 0)
                r = json_add_string(o, "format", copy->stream);
        if (r >= 0 && copy->with_snapshots)
                r = json_add(o, "with_snapshots", json_object_new_boolean(true));
        if (r >= 0 && allow_rename)
                r = json_add(o, "allow_rename", json_object_new_boolean(true));
        if (r >= 0 && copy->is_local)
                r = json_add(o, "is-local", json_object_new_boolean(true));
        return r < 0 ? NULL : TAKE(o);
}

/* The importer's progress is the copy's. */
static void ignore_progress(void *userdata, uint64_t done, uint64_t total)
{
        (void) userdata, (void) done, (void) total;
}

static int export_here(Job *j, void *data, struct storaged_error *err)
{
        Copy *copy = data;
        AUTO(closep) int fd = TAKE_FD(copy->out); /* closed when the worker has ended: the end of the stream */
        const StorageConfig *from = core_find_usable(job_get_core(j), copy->request->storage, err);
        AUTO_JSON *args = stream_args(copy, copy->request->volname, false);
        StorageCall call = { .op = "export",
                             .args = args,
                             .fd = fd,
                             .needs_activation = true,
                             .progress = ignore_progress,
                             .limit = copy->is_local ? NULL : copy->limit };
        int r;

        if (!from || !args)
                return from ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : err->code;
        if (json_get(copy->request->args, "snapshot"))
                JSON_SET(args, J_STRING("snapshot", json_get_string(copy->request->args, "snapshot")));
        if (json_get(copy->request->args, "temporary-snapshot"))
                JSON_SET(args, J_BOOL01("temporary-snapshot", true));
        r = job_worker(j, from->type, from, &call, NULL, err);
        if (copy->node && (r == -EPIPE || r == -ECONNRESET)) {
                job_log(j, "%s", err->text);
                return 0; /* the other node took no more; its answer says why */
        }
        return r;
}

static int on_importer_asks(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        const JobCall *call = userdata;
        Copy *copy = call->place;

        return call_lock_answer(&copy->moment, copy->request->core, copy->target_storage, question, ret, err);
}

static int import_here(Job *j, void *data, struct storaged_error *err)
{
        Copy *copy = data;
        AUTO(closep) int fd = TAKE_FD(copy->in);
        const StorageConfig *to = core_find_usable(job_get_core(j), copy->target_storage, err);
        AUTO_JSON *args = stream_args(copy, copy->target_volname, copy->allow_rename);
        AUTO_JSON *answer = NULL;
        StorageCall call = { .op = "import",
                             .args = args,
                             .fd = fd,
                             .needs_activation = true,
                             .ask = on_importer_asks,
                             .limit = copy->is_local ? copy->limit : NULL,
                             .userdata = copy };
        int r;

        if (!to || !args)
                return to ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : err->code;
        r = job_worker(j, to->type, to, &call, &answer, err);
        call_lock_deinit(&copy->moment);
        if (r < 0)
                return r;
        if (!json_get_string(answer, "volume"))
                return error_set(
                        err, -EPROTO,
                        "storage '%s': " MSG(WORKER_NOT_NAME_NEW_VOLUME, "its worker did not name the new volume"),
                        copy->target_storage);
        background_tasks_notify(job_get_core(j),
                                &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = copy->target_storage, .action = "copy",
                                                     .volname = json_get_string(answer, "volume"), .is_new = true });
        r = str_printf(&copy->volid, "%s:%s", copy->target_storage, json_get_string(answer, "volume"));
        return r < 0 ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

static int import_there(Job *j, void *data, struct storaged_error *err)
{
        Copy *copy = data;

        return far_import_wait(j, &copy->far, &copy->volid, err);
}

static int transfer(Job *j, Copy *copy, struct storaged_error *err)
{
        int fds[2], r;

        if (copy->node) {
                copy->far = (FarImport) { .node = copy->node,
                                          .storage = copy->target_storage,
                                          .volname = copy->target_volname,
                                          .format = copy->stream,
                                          .user = copy->request->user,
                                          .with_snapshots = copy->with_snapshots,
                                          .allow_rename = copy->allow_rename };
                r = far_import_begin(j, &copy->far, &copy->out, err);
                return r < 0 ? r : job_both(j, import_there, export_here, copy, err);
        }
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_SOCKET_PAIR, "can't create a socket pair: %m"));
        copy->out = fds[0];
        copy->in = fds[1];
        return job_both(j, import_here, export_here, copy, err);
}

static int open_limit(Job *j, Copy *copy, struct storaged_error *err)
{
        LimitSpec spec = { .operation = copy->node ? "migration" : "clone",
                           .storages = { copy->request->storage, copy->target_storage },
                           .user = copy->request->user,
                           .requested = json_get_int(copy->request->args, "bwlimit", LIMIT_UNSET) };

        return job_limit(j, &spec, &copy->limit, err);
}

static int remove_copy(Job *j, const Copy *copy, struct storaged_error *err)
{
        NodeCall call = { copy->node ?: job_get_core(j)->node,
                          "DELETE",
                          { "storage", copy->target_storage, "content", copy->volid } };
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        AUTO(freep) char *upid = NULL;

        return job_task_start(j, &call, &upid, err)
                       ?: job_task_follow(j, &(NodeTask) { call.node, upid }, &(TaskFollow) { 0 }, &status, err);
}

/* `r`: the result so far. A copy whose source has changed must not stay, since nothing would show that it is wrong. */
static int conclude(Job *j, Copy *copy, int r, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_undo(j);
        if (r < 0) {
                (void) job_op_lock_finish(j, copy->request->hold, &why);
                return r;
        }
        r = volume_read_end(j, copy->request, err);
        if (r < 0 && remove_copy(j, copy, &why) < 0)
                job_log(j, "WARN: '%s' is no true copy, but can't be removed: %s", copy->volid, why.text);
        return r;
}

static int copy_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Copy *copy = data;
        VolumeJob *v = copy->request;
        VolumeCall stat = { .op = VOLUME_STAT, .storage = v->storage, .volname = v->volname };
        AUTO_JSON *row = NULL;
        int r;

        TRY(volume_check_guests(j, v, CHECK_BEFORE_LOCK, err));
        TRY(job_become_task(j, &(TaskSpec) { v->user, v->storage, v->volname, v->is_sync }, err));
        r = parse_target(copy, job_get_core(j), err);
        if (r >= 0)
                r = open_limit(j, copy, err);
        if (r >= 0)
                r = volume_read_begin(j, copy->request, err);
        if (r >= 0)
                r = job_volume(j, &stat, &row, err);
        if (r >= 0)
                r = plan(j, copy, row, err);
        if (r >= 0)
                r = transfer(j, copy, err);
        r = conclude(j, copy, r, err);
        if (r < 0)
                return r;
        assert(copy->volid);
        job_log(j, "successfully imported '%s'%s%s", copy->volid, copy->node ? " on node " : "",
                copy->node ? copy->node : "");
        *ret = json_object_new_string(copy->volid);
        return 0;
}

void volume_copy_begin(VolumeJob *request)
{
        Copy *copy = xcalloc(1, sizeof(*copy));

        *copy = (Copy) { .request = request, .out = -EBADF, .in = -EBADF };
        job_begin(request->core,
                  &(JobSpec) { request->op->task, request->volname, .run = copy_run, .data = copy,
                               .free_data = copy_free },
                  request->fn, request->userdata);
}
