/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies volumes and snapshots that nobody writes to.
 *
 * A volume is copied one state at a time: first each snapshot, from the oldest on, and then the current data. The
 * plugin of the source storage exports the state as a stream. A worker process of the target storage writes what has
 * changed since the previous state (host/worker/call-copy.c), and the target's plugin then takes the snapshot. In this
 * way snapshots can move between any two storage types.
 *
 * If one stream can carry the whole volume, the target storage imports that stream instead.
 */
#include "modules/move/parts.h"

#include <sys/socket.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/storage/call-lock.h"
#include "core/storage/storage.h"
#include "host/args.h"
#include "modules/guest/agent.h"
#include "wire/json-literal.h"
#include "wire/traits.h"
#include "wire/volname.h"

/* One call to a worker of the target storage. If `from` is set, an export of that volume feeds the call. */
typedef struct Pass {
        Move *move;
        const char *from, *snapshot, *stream; /* what is exported; a NULL `stream` means the format raw+size */
        bool with_snapshots;
        bool needs_plain_stream; /* the importer does not support the shortcuts of host/worker/transfer.c */
        const char *storage, *op;
        json_object *args, *answer; /* both are owned by the pass */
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
                move_report_progress(call->job, ((Pass *) call->place)->move, done, total);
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
        return JSON_OBJECT(J_STRING("volume", strchr(volid, ':') + 1), J_STRING("format", p->stream ?: "raw+size"),
                           J_STRING("snapshot", p->snapshot),
                           J_IF(volume_is_lease_only(job_get_core(j), volid), J_STRING("any-name", "1")),
                           J_BOOLEAN("is-local", !p->needs_plain_stream),
                           J_BOOLEAN("with_snapshots", p->with_snapshots));
}

static int pass_send(Job *j, void *data, struct storaged_error *err)
{
        Pass *p = data;
        AUTO(closep) int fd = TAKE_FD(p->fds[0]);
        AUTO_JSON *args = stream_args(j, p, p->from);
        const StorageConfig *s = move_find_storage(j, p->from, err);
        /* The sender reports progress only for a tar stream. For other streams, the receiver reports it. */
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
        if (!p->from)
                return pass_receive(j, p, err);
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, p->fds) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_SOCKET_PAIR, "can't create a socket pair: %m"));
        r = job_both(j, pass_receive, pass_send, p, err);
        closep(&p->fds[0]);
        closep(&p->fds[1]);
        return r;
}

/*
 * Verifies the target volume by comparing its checksum with the source's checksum. `source` is the finished worker call
 * that has read the source, and `copy` is the worker call that reads the target. If `source` has also written the
 * target, it has already read back most of the target, or all blocks that it changed. `copy` then reads only the rest,
 * or does not run at all.
 */
static int verify_checksum(Job *j, const MoveDisk *d, const Pass *source, Pass *copy, uint64_t share,
                           struct storaged_error *err)
{
        const char *expected = json_get_string(source->answer, "checksum"),
                   *found = json_get_string(source->answer, "found");

        JSON_SET(copy->args, J_COPY("resume", source->answer));
        move_begin_pass(j, copy->move, PHASE_VERIFY, share);
        if (!found) {
                TRY(pass_run(j, copy, err));
                found = json_get_string(copy->answer, "checksum");
        }
        if (!found || !str_eq(found, expected))
                return error_set(err, -EIO,
                                 MSG(COPY_HAS_CHECKSUM_INSTEAD,
                                     "the copy '%s' has checksum %s instead of %s: check storage '%s'"),
                                 d->to, found ? found : "none", expected, copy->storage);
        job_log(j, "verified %s%s: checksum %s", source->snapshot ? "snapshot " : "the data",
                source->snapshot ? source->snapshot : "", found);
        return 0;
}

static size_t count_snapshots(const MoveDisk *d)
{
        return move_disk_keeps_snapshots(d) ? d->plan.snapshots.names.n : 0;
}

/* Returns the name of a disk's state. The states are its snapshots, oldest first, and then its current data (NULL). */
static const char *get_state_name(const MoveDisk *d, size_t state)
{
        return state < count_snapshots(d) ? d->plan.snapshots.names.items[state] : NULL;
}

/*
 * Returns how many bytes of the task's progress the copy of one state counts for. A state is one of the disk's
 * snapshots, or its current data.
 */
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

        /* If the storage is missing, return true, so that the next step reports the error. */
        return !s || s->type->naming == STORAGED_NAMING_FILE;
}

/* Checks that a plain QEMU guest may open the target. QEMU is assumed to run as the owner of the source file. */
static int check_qemu_can_open(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        const bool writes = !use->disk.is_readonly && !str_skip(volid_get_file_name(d->to), "base-");
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", d->to_path), J_STRING("model", d->from_path),
                                      J_IF(writes, J_STRING("writes", "1")));

        if (use->guest.owner != GUEST_QEMU || !use->disk.is_drive)
                return 0;
        return job_agent(j, AGENT_QEMU, "access", NULL, args, NULL, err);
}

static int grant_to_libvirt(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        const bool is_libvirt_drive = use->guest.owner == GUEST_LIBVIRT && use->disk.is_drive;

        if (!is_libvirt_drive || !path_is_local(d->to_path) || d->source.name.is_template)
                return 0;
        return job_guest_agent(j, &use->guest, NULL, "grant",
                               JSON_OBJECT(J_STRING("path", d->to_path), J_STRING("disk", use->disk.slot)), NULL, err);
}

/*
 * Returns true if the target should get the source's file attributes. Both must be files. A source that was given by
 * its path passes its attributes on only if it is a guest's disk.
 */
static bool inherits_attributes(const Job *j, const MoveDisk *d)
{
        if (!path_is_local(d->from_path) || !path_is_local(d->to_path))
                return false;
        if (!is_in_files(j, d->from) || !is_in_files(j, d->to))
                return false;
        return !path_is_local(d->from) || d->source.use.has_disk;
}

static int copy_attributes(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "copy_attributes" };
        int r;

        if (!inherits_attributes(j, d))
                return grant_to_libvirt(j, d, err);
        p.args = JSON_OBJECT(J_STRING("volume", strchr(d->to, ':') + 1), J_STRING("from", d->from_path),
                             J_STRING("to", d->to_path));
        r = pass_run(j, &p, err);
        /* Log every attribute that was lost, even after a failure. */
        JSON_EACH (row, p.answer) {
                const char *lost = json_object_get_string(row);

                job_log(j, "warning: storage '%s' can't keep this of the file: %s", p.storage, lost);
                if (r >= 0 && str_eq(lost, "owner"))
                        r = check_qemu_can_open(j, d, err);
        }
        TRY(r);
        return grant_to_libvirt(j, d, err);
}

/* --- copying block by block */

static json_object *describe_image(const char *path, const char *format)
{
        return JSON_OBJECT(J_STRING("path", path), J_STRING("format", format));
}

static json_object *describe_target(const Job *j, const MoveDisk *d, bool is_first)
{
        const char *format = d->plan.format, *contains = NULL;
        const StorageConfig *s = config_find(job_get_core(j)->config, d->plan.storage);
        const Feature *f = s && s->type ? type_find_feature(s->type, format, false) : NULL;

        if (!is_first || d->plan.clone == CLONE_KEPT)
                contains = "earlier";
        else if (!str_eq(format, "raw") || (f && (f->current & STORAGED_FEATURE_SPARSEINIT)))
                contains = "zeroes";
        return JSON_OBJECT(J_STRING("path", d->to_path), J_STRING("format", format), J_STRING("contains", contains));
}

/*
 * Decides whether the worker accesses the target through the storage's plugin, and if so, passes it the volume's name.
 *
 * A thin disk needs its plugin in order to grow. For a volume without a local path, the plugin avoids a QEMU process
 * between the worker and the storage's library. But only QEMU frees blocks that have become zero, so the plugin is used
 * for writing only if the target is empty.
 */
static void offer_volume(const MoveDisk *d, Pass *p, bool is_written)
{
        const char *contains = json_get_string(json_get(p->args, "target"), "contains");
        bool uses_plugin;

        if (path_is_local(d->to_path))
                uses_plugin = is_written && d->plan.thin_step > 0;
        else
                uses_plugin = str_eq(d->plan.format, "raw") && (!is_written || str_eq(contains, "zeroes"));
        if (uses_plugin)
                JSON_SET(p->args, J_STRING("volume", strchr(d->to, ':') + 1));
}

/*
 * Chooses whether the worker opens the source by its path, or reads an export from the source's plugin. Opening by path
 * bypasses the plugin's check of the image header. That is safe for a file, because the move's plan has checked it, and
 * for a raw volume, because it has no header.
 */
static void choose_source(const MoveDisk *d, Pass *write)
{
        const VolumeStat *stat = &d->source.stat;
        const bool is_raw_disk = source_needs_lease(&d->source) && str_eq(stat->format, "raw");

        if (path_is_local(d->from))
                JSON_SET(write->args, J_VALUE("source", describe_image(stat->path, stat->format)));
        else if (!write->snapshot && path_is_local(d->from_path) && is_raw_disk)
                JSON_SET(write->args, J_VALUE("source", describe_image(d->from_path, "raw")));
        else
                write->from = d->from;
        /*
         * Make the worker refuse a qcow2 source that is larger than its storage has reported. Otherwise the copy would
         * drop the excess part if that part has only zeroes. A raw device is exempt, because it may have an excess part
         * that its guest does not see.
         */
        if (!write->snapshot && stat->has_size && str_eq(stat->format, "qcow2"))
                JSON_SET(write->args, J_UINT("most", stat->size));
}

static int write_and_verify(Job *j, MoveDisk *d, Pass *write, Pass *read, uint64_t share, struct storaged_error *err)
{
        MoveImage *image = move_images_find(write->move->spec->images, d->from);
        int r = pass_run(j, write, err);

        (void) snprintf(d->copied_layers, sizeof(d->copied_layers), "%s",
                        json_get_string(write->answer, "layers") ?: "");
        TRY(r);
        if (image) {
                (void) snprintf(image->checksum, sizeof(image->checksum), "%s",
                                json_get_string(write->answer, "checksum") ?: "");
                (void) snprintf(image->hash, sizeof(image->hash), "%s",
                                json_get_string(write->answer, "source-hash") ?: "");
        }
        TRY(move_check_fault(fault_point("move.copied"), err));
        if (write->move->spec->skip_verify)
                return 0;
        return verify_checksum(j, d, write, read, share, err);
}

static int copy_state(Job *j, Move *m, MoveDisk *d, size_t state, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass write = { .move = m, .op = "copy", .snapshot = get_state_name(d, state) };
        AUTO(pass_deinit) Pass read = { .move = m, .op = "copy" };
        int r;

        write.args = JSON_OBJECT(J_VALUE("target", describe_target(j, d, state == 0)),
                                 J_BOOLEAN("read-back", !m->spec->skip_verify));
        read.args = JSON_OBJECT(J_VALUE("source", describe_target(j, d, state == 0)));
        if (state > 0)
                JSON_SET(write.args, J_STRING("since", d->copied_layers),
                         J_STRING("since-snapshot", get_state_name(d, state - 1)));
        offer_volume(d, &write, true);
        offer_volume(d, &read, false);
        choose_source(d, &write);

        move_begin_pass(j, m, PHASE_COPY, get_share(d, state));
        r = write_and_verify(j, d, &write, &read, get_share(d, state), err);
        move_finish_pass(m);
        return r;
}

static int copy_snapshots(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        for (size_t i = 0; i < count_snapshots(d); i++) {
                TRY(copy_state(j, m, d, i, err));
                /*
                 * Copy the file attributes for every snapshot, because in a qcow2 chain, taking a snapshot turns the
                 * current file into the snapshot's file.
                 */
                TRY(copy_attributes(j, m, d, err));
                TRY(move_call(j, VOLUME_SNAPSHOT, d->to, JSON_OBJECT(J_STRING("snapshot", get_state_name(d, i))), NULL,
                              err));
                /* Activate the target again, because in a qcow2 chain the snapshot has added a new top layer. */
                TRY(move_do(j, VOLUME_ACTIVATE, d->to, err));
        }
        return 0;
}

static int copy_blocks(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(target_create(j, m, d, err));
        /* Grant access to a device now, so that a refusal comes before the long copy. */
        if (path_is_device(d->to_path))
                TRY(grant_to_libvirt(j, d, err));
        TRY(copy_snapshots(j, m, d, err));
        return copy_state(j, m, d, count_snapshots(d), err);
}

/* --- checking that an image has not changed */

static int read_again(Job *j, Move *m, const MoveImage *image, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass read = { .move = m, .op = "copy" };

        read.args = JSON_OBJECT(J_VALUE("source", describe_image(image->qemu_name, image->format)),
                                J_VALUE("resume", JSON_OBJECT(J_STRING("hash", image->hash))));
        move_begin_pass(j, m, PHASE_VERIFY, 0);
        TRY(pass_run(j, &read, err));
        if (!str_eq(json_get_string(read.answer, "checksum"), image->checksum))
                return error_set(err, -ESTALE,
                                 MSG(IMAGE_CHANGED_WHILE_COPIED, "'%s' has changed while it was being copied: keep the "
                                                                 "array from refreshing it, and try again"),
                                 volid_get_file_name(image->path));
        return 0;
}

int copy_check_image(Job *j, Move *m, const MoveDisk *d, struct storaged_error *err)
{
        const MoveImages *images = m->spec->images;
        const MoveImage *own = move_images_find(images, d->from), *last = images->list.items + images->list.n - 1;

        VEC_EACH (image, &images->list)
                if (!m->spec->skip_verify && (image == own || own == last))
                        TRY(read_again(j, m, image, err));
        return images->check(j, images->data, err);
}

/* --- copying what a mirror leaves out */

/*
 * Zeroes the end of a target whose size was rounded up. A mirror does not write there, but the guest sees that part
 * after its next start.
 */
static int clear_tail(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "clear" };
        const char *path = d->to_path;
        uint64_t size = d->plan.size;

        /* Only Ceph and qcow2 need no zeroing. Even a thin pool may have old data in the rest of its last block. */
        if (d->to_size <= size || !path_is_local(path) || !str_eq(d->plan.format, "raw"))
                return 0;
        p.args = JSON_OBJECT(J_STRING("path", path), J_STRING("format", "raw"), J_UINT("offset", size));
        return pass_run(j, &p, err);
}

int copy_prepare_mirror(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(target_create(j, m, d, err));
        TRY(clear_tail(j, m, d, err));
        TRY(copy_snapshots(j, m, d, err));
        TRY(free_space_ensure(j, d, 2 * d->plan.thin_step, err));
        return copy_attributes(j, m, d, err);
}

int copy_first_pass(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { .move = m, .op = "copy" };
        int r;

        p.args = JSON_OBJECT(J_VALUE("target", describe_target(j, d, true)),
                             J_VALUE("source", describe_image(d->from_path, "raw")), J_UINT("live-size", d->plan.size));
        move_begin_pass(j, m, PHASE_COPY, copy_get_last_share(d));
        r = pass_run(j, &p, err);
        move_finish_pass(m);
        return r;
}

/* --- copying a whole volume in one stream */

/*
 * Returns true if the storage can rename a file that is not a disk. Plugins that predate STORAGED_TRAIT_LOOSE_FILES
 * rename only disks, and no worker accepts a new name that looks like an option.
 */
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

        *p = (Pass) { .move = m,
                      .op = "import",
                      .from = d->from,
                      .stream = d->plan.stream,
                      .with_snapshots = move_disk_keeps_snapshots(d) || str_eq(d->plan.stream, "qcow2+size"),
                      .needs_plain_stream = !storage_has_trait(to, STORAGED_TRAIT_HOST_STREAMS) };
        if (is_renamed)
                TRY(target_announce(j, m, d, err));
        else
                file = xasprintf("%s%s", m->spec->storage, strchr(d->from, ':'));
        p->args = stream_args(j, p, is_renamed ? d->temporary : file);
        JSON_SET(p->args, J_BOOLEAN("read-back", !m->spec->skip_verify), J_BOOLEAN("lock-source", true));
        move_begin_pass(j, m, PHASE_COPY, d->share);
        TRY(pass_run(j, p, err));
        return is_renamed ? target_name(j, m, d, err) : target_adopt(j, m, d, file, err);
}

static int verify_state(Job *j, Move *m, const MoveDisk *d, size_t state, struct storaged_error *err)
{
        const char *snapshot = get_state_name(d, state);
        AUTO(pass_deinit) Pass source = { .move = m, .op = "copy", .from = d->from, .snapshot = snapshot };
        AUTO(pass_deinit) Pass copy = { .move = m, .op = "copy", .from = d->to, .snapshot = snapshot };
        uint64_t share = get_share(d, state);
        int r;

        /* A snapshot with an invalid name can't be exported. The plan accepts such names only on ZFS. */
        if (snapshot && !args_is_snapshot(snapshot)) {
                job_log(j, "snapshot '%s' is checked only by the checksums of its stream, because of its name",
                        snapshot);
                return 0;
        }
        if (str_eq(d->plan.format, "subvol")) {
                source.op = "compare_tree";
                source.stream = "tar+size";
                source.args = JSON_OBJECT(J_STRING("path", d->to_path));
                move_begin_pass(j, m, PHASE_VERIFY, share);
                /*
                 * Verify only the current data. A snapshot is skipped, because it has no path to compare with, and the
                 * stream that carried it had checksums.
                 */
                return snapshot ? 0 : pass_run(j, &source, err);
        }
        source.args = json_empty_object();
        copy.args = json_empty_object();
        move_begin_pass(j, m, PHASE_VERIFY, share / 2);
        r = pass_run(j, &source, err);
        move_finish_pass(m);
        TRY(r);
        return verify_checksum(j, d, &source, &copy, share - share / 2, err);
}

/*
 * Verifies an imported volume. A file is compared as a whole, which includes its snapshots. For other streams, each
 * state is read from both storages.
 */
static int verify_whole(Job *j, Move *m, const MoveDisk *d, const Pass *import, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass read = { .move = m, .op = "copy" };

        if (json_get(import->answer, "checksum") && path_is_local(d->to_path)) {
                read.args = JSON_OBJECT(J_VALUE("source", describe_image(d->to_path, "raw")));
                return verify_checksum(j, d, import, &read, d->share, err);
        }
        for (size_t i = 0; i <= count_snapshots(d); i++) {
                int r = verify_state(j, m, d, i, err);

                move_finish_pass(m);
                TRY(r);
        }
        return 0;
}

/*
 * Copies the data into a new image after the import has refused a qcow2 file with wrong reference counts. A crash can
 * leave such counts behind, and QEMU does not need them to read the data.
 */
static int rebuild_image(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        job_log(j, "warning: '%s' can't be copied as it is, so its data goes into a new image: %s", d->from, err->text);
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        free(TAKE(d->plan.stream));
        return copy_blocks(j, m, d, err);
}

static bool can_rebuild(const MoveDisk *d)
{
        return !d->to && str_eq(d->plan.stream, "qcow2+size") && !move_disk_keeps_snapshots(d);
}

static int check_import(Job *j, Move *m, const MoveDisk *d, const Pass *import, struct storaged_error *err)
{
        TRY(move_check_fault(fault_point("move.copied"), err));
        if (m->spec->skip_verify)
                return 0;
        return verify_whole(j, m, d, import, err);
}

static int copy_notes(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        if (!d->source.stat.notes)
                return 0;
        return move_call(j, VOLUME_SET_ATTRIBUTES, d->to, JSON_OBJECT(J_STRING("notes", d->source.stat.notes)), NULL,
                         err);
}

static int copy_whole(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass import = { 0 };
        int r = import_whole(j, m, d, &import, err);

        if (r == -EUCLEAN && can_rebuild(d))
                return rebuild_image(j, m, d, err);
        if (r >= 0)
                r = check_import(j, m, d, &import, err);
        move_finish_pass(m);
        TRY(r);
        return copy_notes(j, d, err);
}

int copy_volume(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        if (source_is_guest_backup(&d->source)) {
                TRY(backup_move_copy(j, m, d, err));
                return copy_notes(j, d, err);
        }
        if (d->plan.stream)
                TRY(copy_whole(j, m, d, err));
        else
                TRY(copy_blocks(j, m, d, err));
        TRY(copy_attributes(j, m, d, err));
        if (d->source.name.is_template)
                TRY(target_make_template(j, m, d, err));
        return 0;
}
