/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies what nobody writes to. The source's plugin exports each state as a stream, from the oldest snapshot to the
 * present; a worker of the target writes what has changed (host/worker/call-copy.c), and the target's plugin takes the
 * snapshot. So snapshots move between any two types. If one stream can carry the whole volume, it is imported instead.
 */
#include "modules/move/parts.h"

#include <sys/socket.h>

#include "base/fault.h"
#include "core/config/traits.h"
#include "core/storage/call-lock.h"
#include "core/storage/storage.h"
#include "host/args.h"
#include "modules/guest/agent.h"
#include "wire/traits.h"

/* One call of a worker, fed by an export if `from` is set. */
typedef struct Pass {
        Move *move;
        const char *from, *snapshot, *stream; /* stream NULL: raw+size */
        bool with_snapshots;
        bool needs_plain_stream; /* the importer does not take the shortcuts of host/worker/transfer.c */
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

static void ignore_progress(void *userdata, uint64_t done, uint64_t total)
{
        (void) userdata, (void) done, (void) total;
}

static int on_question(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        Pass *p = ((JobCall *) userdata)->place;

        return call_lock_answer(&p->lock, p->core, p->storage, question, ret, err);
}

static json_object *stream_args(const Job *j, const Pass *p, const char *volid)
{
        json_object *args =
                TEXTS("volume", strchr(volid, ':') + 1, "format", p->stream ? p->stream : "raw+size", "snapshot",
                      p->snapshot, "any-name", volume_is_lease_only(job_get_core(j), volid) ? "1" : NULL);

        args = move_with(args, "is-local", json_object_new_boolean(!p->needs_plain_stream));
        return move_with(args, "with_snapshots", json_object_new_boolean(p->with_snapshots));
}

static int pass_send(Job *j, void *data, struct storaged_error *err)
{
        Pass *p = data;
        AUTO(closep) int fd = TAKE_FD(p->fds[0]);
        AUTO_JSON *args = stream_args(j, p, p->from);
        const StorageConfig *s = move_find_storage(j, p->from, err);
        /* The receiver knows how far the pass is, unless it leaves the stream to tar. */
        StorageCall call = { .op = "export",
                             .args = args,
                             .fd = fd,
                             .needs_activation = true,
                             .progress = str_eq(p->stream, "tar+size") ? on_progress : ignore_progress,
                             .userdata = p };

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
                return error_oom(err);
        if (!p->from)
                return pass_receive(j, p, err);
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, p->fds) < 0)
                return error_set(err, -errno, "can't create a socket pair: %m");
        r = job_both(j, pass_receive, pass_send, p, err);
        closep(&p->fds[0]);
        closep(&p->fds[1]);
        return r;
}

/*
 * Runs the pass that reads the copy, and compares its checksum with that of the pass that has read the source. If that
 * has written the copy, it has read most of it back already, or all that it has changed.
 */
static int verify(Job *j, const MoveDisk *d, const Pass *source, Pass *copy, uint64_t share, struct storaged_error *err)
{
        const char *expected = json_get_string(source->answer, "checksum"),
                   *found = json_get_string(source->answer, "found");
        int r;

        if (json_get(source->answer, "resume"))
                copy->args = move_with(copy->args, "resume", json_object_get(json_get(source->answer, "resume")));
        move_reach(j, copy->move, PHASE_VERIFY, share);
        r = found ? 0 : pass_run(j, copy, err);
        if (r < 0)
                return r;
        found = found ?: json_get_string(copy->answer, "checksum");
        if (!found || !str_eq(found, expected))
                return error_set(err, -EIO, "the copy '%s' has checksum %s instead of %s: check storage '%s'", d->to,
                                 found ? found : "none", expected, copy->storage);
        job_log(j, "verified %s%s: checksum %s", source->snapshot ? "snapshot " : "the data",
                source->snapshot ? source->snapshot : "", found);
        return 0;
}

static size_t count_snapshots(const MoveDisk *d)
{
        return move_disk_keeps_snapshots(d) ? d->plan.snapshots.names.n : 0;
}

/* The states of a disk are its snapshots, from the oldest, and then the present one, whose name is NULL. */
static const char *get_state_name(const MoveDisk *d, size_t state)
{
        return state < count_snapshots(d) ? d->plan.snapshots.names.items[state] : NULL;
}

/* Of the progress. */
static uint64_t get_share(const MoveDisk *d, size_t state)
{
        size_t n = count_snapshots(d);

        return d->share / (n + 1) + (state == n ? d->share % (n + 1) : 0);
}

uint64_t copy_get_last_share(const MoveDisk *d)
{
        return get_share(d, count_snapshots(d));
}

static bool is_in_files(const Job *j, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = move_find_storage(j, volid, &why);

        /* Without the storage, the next step fails. */
        return !s || s->type->naming == STORAGED_NAMING_FILE;
}

/* A plain QEMU is taken to run as the owner of its disk. */
static int check_qemu_can_open(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        const bool writes = !use->disk.is_readonly && !str_skip(volid_get_file_name(d->to), "base-");
        AUTO_JSON *args = TEXTS("path", d->to_path, "model", d->from_path, "writes", writes ? "1" : NULL);

        if (use->guest.owner != GUEST_QEMU || !use->disk.is_drive)
                return 0;
        return args ? job_agent(j, AGENT_QEMU, "access", NULL, args, NULL, err) : error_oom(err);
}

static int grant_to_libvirt(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;

        if (use->guest.owner != GUEST_LIBVIRT || !use->disk.is_drive || !path_is_local(d->to_path) ||
            d->source.name.is_template)
                return 0;
        return job_guest_agent(j, &use->guest, NULL, "grant", TEXTS("path", d->to_path, "disk", use->disk.slot), NULL,
                               err);
}

static int copy_attributes(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *from = d->from_path, *to = d->to_path;
        const char *volid = d->to;
        AUTO(pass_deinit) Pass p = { .move = m, .op = "copy_attributes" };
        int r;

        if (!path_is_local(from) || !path_is_local(to) || !is_in_files(j, d->from) || !is_in_files(j, volid) ||
            (path_is_local(d->from) && !d->source.use.has_disk))
                return grant_to_libvirt(j, d, err);
        p.args = TEXTS("volume", strchr(volid, ':') + 1, "from", from, "to", to);
        r = pass_run(j, &p, err);
        JSON_EACH (row, p.answer) {
                const char *lost = json_object_get_string(row);

                job_log(j, "warning: storage '%s' can't keep this of the file: %s", p.storage, lost);
                if (r >= 0 && str_eq(lost, "owner"))
                        r = check_qemu_can_open(j, d, err);
        }
        return r < 0 ? r : grant_to_libvirt(j, d, err);
}

/* --- by blocks */

static json_object *describe_target(const Job *j, const MoveDisk *d, bool is_first)
{
        const char *format = d->plan.format, *contains = NULL;
        const StorageConfig *s = config_find(job_get_core(j)->config, d->plan.storage);
        const Feature *f = s && s->type ? type_find_feature(s->type, format, false) : NULL;

        if (!is_first || d->plan.clone == CLONE_KEPT)
                contains = "earlier";
        else if (!str_eq(format, "raw") || (f && (f->current & STORAGED_FEATURE_SPARSEINIT)))
                contains = "zeroes";
        return TEXTS("path", d->to_path, "format", format, "contains", contains);
}

/*
 * Spares a QEMU between the worker and the storage's library. But only QEMU frees what has become zero.
 * A thin disk needs its plugin to grow.
 */
static void offer_volume(const MoveDisk *d, Pass *p, bool is_written)
{
        const char *contains = json_get_string(json_get(p->args, "target"), "contains");

        if (path_is_local(d->to_path) ? is_written && d->plan.thin_step > 0
                                      : str_eq(d->plan.format, "raw") && (!is_written || str_eq(contains, "zeroes")))
                p->args = move_with(p->args, "volume", json_object_new_string(strchr(d->to, ':') + 1));
}

static int copy_state(Job *j, Move *m, MoveDisk *d, size_t state, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass write = { .move = m, .op = "copy", .snapshot = get_state_name(d, state) };
        AUTO(pass_deinit) Pass read = { .move = m, .op = "copy" };
        int r;

        write.args = move_with(json_object_new_object(), "target", describe_target(j, d, state == 0));
        write.args = move_with(write.args, "read-back", json_object_new_boolean(!m->spec->skip_verify));
        read.args = move_with(json_object_new_object(), "source", describe_target(j, d, state == 0));
        if (state > 0) {
                write.args = move_with(write.args, "since", json_object_new_string(d->copied_layers));
                write.args =
                        move_with(write.args, "since-snapshot", json_object_new_string(get_state_name(d, state - 1)));
        }
        offer_volume(d, &write, true);
        offer_volume(d, &read, false);
        /* A file was checked by its plan. A raw volume has no header that its plugin would have to check. */
        if (path_is_local(d->from))
                write.args = move_with(write.args, "source",
                                       TEXTS("path", d->source.stat.path, "format", d->source.stat.format));
        else if (!write.snapshot && path_is_local(d->from_path) && source_needs_lease(&d->source) &&
                 str_eq(d->source.stat.format, "raw"))
                write.args = move_with(write.args, "source", TEXTS("path", d->from_path, "format", "raw"));
        else
                write.from = d->from;
        /* The copy would drop an end that has only zeroes. A raw device may have one that its guest does not see. */
        if (!write.snapshot && d->source.stat.has_size && str_eq(d->source.stat.format, "qcow2"))
                write.args = move_with(write.args, "most", json_object_new_uint64(d->source.stat.size));
        move_reach(j, m, PHASE_COPY, get_share(d, state));
        r = pass_run(j, &write, err);
        (void) snprintf(d->copied_layers, sizeof(d->copied_layers), "%s",
                        json_get_string(write.answer, "layers") ?: "");
        if (r >= 0)
                r = move_check_fault(fault_point("move.copied"), err);
        if (r >= 0 && !m->spec->skip_verify)
                r = verify(j, d, &write, &read, get_share(d, state), err);
        move_finish_pass(m);
        return r;
}

static int copy_snapshots(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < count_snapshots(d); i++) {
                r = copy_state(j, m, d, i, err);
                if (r >= 0) /* in a chain, this file becomes the snapshot */
                        r = copy_attributes(j, m, d, err);
                if (r >= 0)
                        r = move_call(j, VOLUME_SNAPSHOT, d->to, TEXTS("snapshot", get_state_name(d, i)), NULL, err);
                if (r >= 0) /* a chain has a new top */
                        r = move_do(j, VOLUME_ACTIVATE, d->to, err);
        }
        return r;
}

static int copy_blocks(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = target_create(j, m, d, err);

        if (r >= 0 && path_is_device(d->to_path)) /* a refusal need not wait for the copy */
                r = grant_to_libvirt(j, d, err);
        if (r >= 0)
                r = copy_snapshots(j, m, d, err);
        return r < 0 ? r : copy_state(j, m, d, count_snapshots(d), err);
}

/* --- around a mirror */

/* The guest sees the part that its target was rounded up by when it is started again. A mirror does not write there. */
static int clear_tail(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "clear" };
        const char *path = d->to_path;
        uint64_t size = d->plan.size;

        /* Even a thin pool may have old data in the rest of its last block. Ceph and qcow2 have none. */
        if (d->to_size <= size || !path_is_local(path) || !str_eq(d->plan.format, "raw"))
                return 0;
        p.args = move_with(TEXTS("path", path, "format", "raw"), "offset", json_object_new_uint64(size));
        return pass_run(j, &p, err);
}

int copy_prepare_mirror(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = target_create(j, m, d, err);

        if (r >= 0)
                r = clear_tail(j, m, d, err);
        if (r >= 0)
                r = copy_snapshots(j, m, d, err);
        if (r >= 0)
                r = free_space_need(j, d, 2 * d->plan.thin_step, err);
        return r < 0 ? r : copy_attributes(j, m, d, err);
}

int copy_first_pass(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "copy" };
        int r;

        p.args = move_with(json_object_new_object(), "target", describe_target(j, d, true));
        p.args = move_with(p.args, "source", TEXTS("path", d->from_path, "format", "raw"));
        p.args = move_with(p.args, "live-size", json_object_new_uint64(d->plan.size));
        move_reach(j, m, PHASE_COPY, copy_get_last_share(d));
        r = pass_run(j, &p, err);
        move_finish_pass(m);
        return r;
}

/* --- as a whole */

/* Plugins that are older than this trait rename only disks. No worker takes a new name that looks like an option. */
static bool can_rename_file(const StorageConfig *s, const char *volid)
{
        return storage_has_trait(s, STORAGED_TRAIT_LOOSE_FILES) && type_has_op(s->type, SCHEMA_OP_RENAME) &&
               volid_get_file_name(volid)[0] != '-';
}

static int import_whole(Job *j, Move *m, MoveDisk *d, Pass *p, struct storaged_error *err)
{
        const StorageConfig *to = config_find(job_get_core(j)->config, d->plan.storage);
        bool is_renamed = source_is_image(&d->source) || can_rename_file(to, d->from);
        AUTO(freep) char *file = NULL;
        int r;

        *p = (Pass) { .move = m,
                      .op = "import",
                      .from = d->from,
                      .stream = d->plan.stream,
                      .with_snapshots = move_disk_keeps_snapshots(d) || str_eq(d->plan.stream, "qcow2+size"),
                      .needs_plain_stream = !storage_has_trait(to, STORAGED_TRAIT_HOST_STREAMS) };
        r = is_renamed ? target_announce(j, m, d, err)
                       : move_check_memory(str_printf(&file, "%s%s", m->spec->storage, strchr(d->from, ':')), err);
        if (r < 0)
                return r;
        p->args = move_with(stream_args(j, p, is_renamed ? d->temporary : file), "read-back",
                            json_object_new_boolean(!m->spec->skip_verify));
        p->args = move_with(p->args, "lock-source", json_object_new_boolean(true));
        move_reach(j, m, PHASE_COPY, d->share);
        r = pass_run(j, p, err);
        if (r < 0)
                return r;
        return is_renamed ? target_name(j, m, d, err) : target_adopt(j, m, d, file, err);
}

static int verify_state(Job *j, Move *m, const MoveDisk *d, size_t state, struct storaged_error *err)
{
        const char *snapshot = get_state_name(d, state);
        AUTO(pass_deinit) Pass source = { .move = m, .op = "copy", .from = d->from, .snapshot = snapshot };
        AUTO(pass_deinit) Pass copy = { .move = m, .op = "copy", .from = d->to, .snapshot = snapshot };
        uint64_t share = get_share(d, state);
        int r;

        if (snapshot && !args_is_snapshot(snapshot)) { /* see can_verify_snapshots() */
                job_log(j, "snapshot '%s' is checked only by the checksums of its stream, because of its name",
                        snapshot);
                return 0;
        }
        if (str_eq(d->plan.format, "subvol")) {
                source.op = "compare_tree";
                source.stream = "tar+size";
                source.args = TEXTS("path", d->to_path);
                move_reach(j, m, PHASE_VERIFY, share);
                /* A snapshot has no path to compare with, and came in a stream with checksums. */
                return snapshot ? 0 : pass_run(j, &source, err);
        }
        source.args = json_object_new_object();
        copy.args = json_object_new_object();
        move_reach(j, m, PHASE_VERIFY, share / 2);
        r = pass_run(j, &source, err);
        move_finish_pass(m);
        return r < 0 ? r : verify(j, d, &source, &copy, share - share / 2, err);
}

/* Equal files have equal snapshots. For other streams, each state is read from both storages. */
static int verify_whole(Job *j, Move *m, const MoveDisk *d, const Pass *import, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass read = { .move = m, .op = "copy" };
        int r = 0;

        if (json_get(import->answer, "checksum") && path_is_local(d->to_path)) {
                read.args = move_with(json_object_new_object(), "source", TEXTS("path", d->to_path, "format", "raw"));
                return verify(j, d, import, &read, d->share, err);
        }
        for (size_t i = 0; r >= 0 && i <= count_snapshots(d); i++) {
                r = verify_state(j, m, d, i, err);
                move_finish_pass(m);
        }
        return r;
}

/*
 * An import refuses a qcow2 file with wrong reference counts, which a crash can leave behind. QEMU does not need them
 * to read the data.
 */
static int rebuild(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        job_log(j, "warning: '%s' can't be copied as it is, so its data goes into a new image: %s", d->from, err->text);
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        free(TAKE(d->plan.stream));
        return copy_blocks(j, m, d, err);
}

static int copy_whole(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass import = { 0 };
        int r = import_whole(j, m, d, &import, err);

        if (r == -EUCLEAN && !d->to && str_eq(d->plan.stream, "qcow2+size") && !move_disk_keeps_snapshots(d))
                return rebuild(j, m, d, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.copied"), err);
        if (r >= 0 && !m->spec->skip_verify)
                r = verify_whole(j, m, d, &import, err);
        move_finish_pass(m);
        if (r >= 0 && d->source.stat.notes)
                r = move_call(j, VOLUME_SET_ATTRIBUTES, d->to, TEXTS("notes", d->source.stat.notes), NULL, err);
        return r;
}

int copy_volume(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = (d->plan.stream ? copy_whole : copy_blocks)(j, m, d, err);

        if (r >= 0)
                r = copy_attributes(j, m, d, err);
        if (r >= 0 && d->source.name.is_template)
                r = target_make_template(j, m, d, err);
        return r;
}
