/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies what nobody writes to. The source's plugin exports each state as a stream, from the oldest snapshot to the
 * present; a worker of the target writes what has changed (host/worker/call-copy.c), and the target's plugin takes the
 * snapshot. So snapshots move between any two types. If one stream can carry the whole volume, it is imported instead.
 */
#include "core/move/parts.h"

#include <sys/socket.h>

#include "base/fault.h"
#include "core/storage/call-lock.h"
#include "core/storage/storage.h"

/* One call of a worker, fed by an export if `from` is set. */
typedef struct Pass {
        Move *move;
        const char *from, *snapshot, *stream; /* stream NULL: raw+size */
        bool with_snapshots;
        const char *storage, *op;
        json_object *args, *answer; /* owned */
        Core *core;
        int fds[2];
        CallLock lock;
} Pass;

static void pass_deinit(Pass *p)
{
        json_object_put(p->args);
        json_object_put(p->answer);
}

static void on_progress(void *userdata, uint64_t done, uint64_t total)
{
        const JobCall *call = userdata;

        if (call->job && call->place)
                move_report(call->job, ((Pass *) call->place)->move, done, total);
}

static int on_question(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        Pass *p = ((JobCall *) userdata)->place;

        return call_lock_answer(&p->lock, p->core, p->storage, question, ret, err);
}

static json_object *stream_args(const Pass *p, const char *volid)
{
        return move_with(TEXTS("volume", strchr(volid, ':') + 1, "format", p->stream ? p->stream : "raw+size",
                               "snapshot", p->snapshot),
                         "with_snapshots", json_object_new_boolean(p->with_snapshots));
}

static int pass_send(Job *j, void *data, struct storaged_error *err)
{
        Pass *p = data;
        AUTO(closep) int fd = TAKE_FD(p->fds[0]);
        AUTO_JSON *args = stream_args(p, p->from);
        const StorageConfig *s = move_find_storage(j, p->from, err);
        StorageCall call = {
                .op = "export", .args = args, .fd = fd, .needs_activation = true, .progress = on_progress
        };

        return s ? job_worker(j, s->type, s, &call, NULL, err) : err->code;
}

static int pass_receive(Job *j, void *data, struct storaged_error *err)
{
        Pass *p = data;
        AUTO(closep) int fd = TAKE_FD(p->fds[1]);
        const StorageConfig *s = move_find_storage(j, p->storage, err);
        StorageCall call = { .op = p->op,
                             .args = p->args,
                             .fd = fd,
                             .needs_activation = true,
                             .sees_all_attributes = str_eq(p->op, "copy_attributes"),
                             .progress = on_progress,
                             .ask = on_question,
                             .limit = p->move->limit,
                             .userdata = p };
        int r = s ? job_worker(j, s->type, s, &call, &p->answer, err) : err->code;

        call_lock_deinit(&p->lock);
        return r;
}

static int pass_run(Job *j, Pass *p, struct storaged_error *err)
{
        int r;

        p->core = job_get_core(j);
        p->storage = p->move->spec->storage;
        p->fds[1] = -1;
        if (!p->args)
                return move_check_memory(-ENOMEM, err);
        if (!p->from)
                return pass_receive(j, p, err);
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, p->fds) < 0)
                return error_set(err, -errno, "can't create a socket pair: %m");
        r = job_both(j, pass_receive, pass_send, p, err);
        closep(&p->fds[0]);
        closep(&p->fds[1]);
        return r;
}

/* Runs the pass that reads the copy, and compares its checksum with that of the pass that has read the source. */
static int verify(Job *j, json_object *disk, const Pass *source, Pass *copy, struct storaged_error *err)
{
        const char *expected = json_get_string(source->answer, "checksum"), *found;
        int r;

        move_reach(j, source->move, "verify");
        r = pass_run(j, copy, err);
        if (r < 0)
                return r;
        found = json_get_string(copy->answer, "checksum");
        if (!found || !str_eq(found, expected))
                return error_set(err, -EIO, "the copy '%s' has checksum %s instead of %s: check storage '%s'",
                                 json_get_string(disk, "to"), found ? found : "none", expected, copy->storage);
        job_log(j, "verified %s%s: checksum %s", source->snapshot ? "snapshot " : "the data",
                source->snapshot ? source->snapshot : "", found);
        return 0;
}

static json_object *get_snapshots(json_object *disk)
{
        json_object *snapshots = json_get(disk, "snapshots");

        return str_eq(json_get_string(snapshots, "fate"), "moved") ? json_get(snapshots, "names") : NULL;
}

static bool is_in_files(const Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = move_find_storage(j, volid, &why);

        /* Without the storage, the next step fails. */
        return !s || s->type->naming == STORAGED_NAMING_FILE;
}

static int copy_attributes(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const char *from = json_get_string(disk, "from_path"), *to = json_get_string(disk, "to_path");
        const char *volid = json_get_string(disk, "to");
        AUTO(pass_deinit) Pass p = { .move = m, .op = "copy_attributes" };
        int r;

        if (from[0] != '/' || to[0] != '/' || !is_in_files(j, json_get_string(disk, "from")) || !is_in_files(j, volid))
                return 0;
        p.args = TEXTS("volume", strchr(volid, ':') + 1, "from", from, "to", to);
        r = pass_run(j, &p, err);
        for (size_t i = 0; i < json_count_rows(p.answer); i++)
                job_log(j, "warning: storage '%s' can't keep this of the file: %s", p.storage,
                        json_object_get_string(json_get_row(p.answer, i)));
        return r;
}

/* --- by blocks */

static json_object *describe_target(const Job *j, json_object *disk, bool is_first)
{
        const char *format = json_get_string(disk, "format"), *contains = NULL;
        const StorageConfig *s = config_find(job_get_core(j)->config, json_get_string(disk, "storage"));
        const Feature *f = s && s->type ? type_find_feature(s->type, format, false) : NULL;

        if (!is_first || str_eq(json_get_string(disk, "linked"), "kept"))
                contains = "earlier";
        else if (!str_eq(format, "raw") || (f && (f->current & STORAGED_FEATURE_SPARSEINIT)))
                contains = "zeroes";
        return TEXTS("path", json_get_string(disk, "to_path"), "format", format, "contains", contains);
}

static int copy_state(Job *j, Move *m, json_object *disk, const char *snapshot, bool is_first,
                      struct storaged_error *err)
{
        AUTO(pass_deinit)
        Pass write = { .move = m, .op = "copy", .snapshot = snapshot }, read = { .move = m, .op = "copy" };
        json_object *source = json_get(disk, "source");
        const char *path = json_get_string(disk, "from_path");
        int r;

        write.args = move_with(json_object_new_object(), "target", describe_target(j, disk, is_first));
        read.args = move_with(json_object_new_object(), "source", describe_target(j, disk, is_first));
        /* A raw file or device has no header that its plugin would have to check. */
        if (!snapshot && path[0] == '/' && source_needs_lease(source) &&
            str_eq(json_get_string(json_get(source, "row"), "format"), "raw"))
                write.args = move_with(write.args, "source", TEXTS("path", path, "format", "raw"));
        else
                write.from = json_get_string(disk, "from");
        move_reach(j, m, "copy");
        r = pass_run(j, &write, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.copied"), err);
        return r < 0 || m->spec->skip_verify ? r : verify(j, disk, &write, &read, err);
}

static int copy_snapshots(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        json_object *names = get_snapshots(disk);
        const char *to = json_get_string(disk, "to");
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_count_rows(names); i++) {
                const char *name = json_object_get_string(json_get_row(names, i));

                r = copy_state(j, m, disk, name, i == 0, err);
                if (r >= 0) /* in a chain, this file becomes the snapshot */
                        r = copy_attributes(j, m, disk, err);
                if (r >= 0)
                        r = move_call(j, VOLUME_SNAPSHOT, to, TEXTS("snapshot", name), NULL, err);
                if (r >= 0) /* a chain has a new top */
                        r = move_do(j, VOLUME_ACTIVATE, to, err);
        }
        return r;
}

static int copy_blocks(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r = target_create(j, m, disk, err);

        if (r >= 0)
                r = copy_snapshots(j, m, disk, err);
        return r < 0 ? r : copy_state(j, m, disk, NULL, !get_snapshots(disk), err);
}

/* --- around a mirror */

/* The guest sees the part that its target was rounded up by when it is started again. A mirror does not write there. */
static int clear_tail(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "clear" };
        const char *path = json_get_string(disk, "to_path");
        uint64_t size = json_get_uint(disk, "size", 0);

        /* Even a thin pool may have old data in the rest of its last block. Ceph and qcow2 have none. */
        if (json_get_uint(disk, "to_size", 0) <= size || path[0] != '/' ||
            !str_eq(json_get_string(disk, "format"), "raw"))
                return 0;
        p.args = move_with(TEXTS("path", path, "format", "raw"), "offset", json_object_new_uint64(size));
        return pass_run(j, &p, err);
}

int copy_prepare_mirror(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r = target_create(j, m, disk, err);

        if (r >= 0)
                r = clear_tail(j, m, disk, err);
        if (r >= 0)
                r = copy_snapshots(j, m, disk, err);
        return r < 0 ? r : copy_attributes(j, m, disk, err);
}

int copy_first_pass(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "copy" };

        p.args = move_with(json_object_new_object(), "target", describe_target(j, disk, true));
        p.args = move_with(p.args, "source", TEXTS("path", json_get_string(disk, "from_path"), "format", "raw"));
        p.args = move_with(p.args, "live-size", json_object_new_uint64(json_get_uint(disk, "size", 0)));
        return pass_run(j, &p, err);
}

/* --- as a whole */

static int import_whole(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        AUTO(pass_deinit)
        Pass p = { .move = m,
                   .op = "import",
                   .from = json_get_string(disk, "from"),
                   .stream = json_get_string(disk, "stream"),
                   .with_snapshots = get_snapshots(disk) != NULL };
        bool is_image = source_is_image(json_get(disk, "source"));
        AUTO(freep) char *file = NULL;
        int r = is_image ? target_announce(j, m, disk, err)
                         : move_check_memory(str_printf(&file, "%s%s", m->spec->storage, strchr(p.from, ':')), err);

        if (r < 0)
                return r;
        p.args = stream_args(&p, is_image ? json_get_string(disk, "temporary") : file);
        move_reach(j, m, "copy");
        r = pass_run(j, &p, err);
        if (r < 0)
                return r;
        return is_image ? target_name(j, m, disk, err) : target_adopt(j, m, disk, file, err);
}

static int verify_state(Job *j, Move *m, json_object *disk, const char *snapshot, struct storaged_error *err)
{
        AUTO(pass_deinit)
        Pass source = { .move = m, .op = "copy", .from = json_get_string(disk, "from"), .snapshot = snapshot };
        AUTO(pass_deinit)
        Pass copy = { .move = m, .op = "copy", .from = json_get_string(disk, "to"), .snapshot = snapshot };
        int r;

        move_reach(j, m, "verify");
        if (str_eq(json_get_string(disk, "format"), "subvol")) {
                source.op = "compare_tree";
                source.stream = "tar+size";
                source.args = TEXTS("path", json_get_string(disk, "to_path"));
                return pass_run(j, &source, err);
        }
        source.args = json_object_new_object();
        copy.args = json_object_new_object();
        r = pass_run(j, &source, err);
        return r < 0 ? r : verify(j, disk, &source, &copy, err);
}

static int copy_whole(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const char *notes = json_get_string(json_get(json_get(disk, "source"), "row"), "notes");
        json_object *names = get_snapshots(disk);
        size_t n = json_count_rows(names);
        int r = import_whole(j, m, disk, err);

        if (r >= 0)
                r = move_check_fault(fault_point("move.copied"), err);
        for (size_t i = 0; r >= 0 && i <= n && !m->spec->skip_verify; i++)
                r = verify_state(j, m, disk, i < n ? json_object_get_string(json_get_row(names, i)) : NULL, err);
        if (r >= 0 && notes)
                r = move_call(j, VOLUME_SET_ATTRIBUTES, json_get_string(disk, "to"), TEXTS("notes", notes), NULL, err);
        return r;
}

int copy_volume(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        int r = (json_get(disk, "stream") ? copy_whole : copy_blocks)(j, m, disk, err);

        if (r >= 0)
                r = copy_attributes(j, m, disk, err);
        if (r >= 0 && source_is_template(json_get(disk, "source")))
                r = target_make_template(j, m, disk, err);
        return r;
}
