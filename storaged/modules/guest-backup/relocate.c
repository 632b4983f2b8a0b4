/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies a backup to another storage, file by file. A claim at the target lists the backup's layers, so that they stay
 * while no manifest lists them yet (host/worker/backup-series.h). Each file is read back before it gets its name, and
 * the manifest comes last. leftovers.c removes the claim, and after a failure also the files.
 *
 * A backup that is marked as invalid moves as it is, but its damage never replaces a file at the target.
 */
#include "modules/guest-backup/relocate.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/module.h"
#include "core/volume/volume.h"
#include "modules/guest-backup/backup-inventory.h"
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/verify.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/guest.h"

typedef struct Relocation {
        const BackupMove *move;
        BackupInventory source;
        json_object *present; /* the layers that other backups have at the target */
        json_object *staying; /* in a drain: the layers that other backups keep at the source; or else NULL */
        StrList lost;         /* the attributes of files that the target can't keep */
        uint64_t total, done; /* in bytes to copy */
        uint64_t length;      /* of the file that is being copied */
} Relocation;

static void relocation_deinit(Relocation *x)
{
        backup_inventory_deinit(&x->source);
        json_object_put(x->present);
        json_object_put(x->staying);
        strlist_deinit(&x->lost);
}

/* --- finding out what has to be copied */

static int list_shared(Job *j, const char *volid, bool with_damaged, json_object **ret, struct storaged_error *err)
{
        AUTO(backup_call_deinit)
        BackupCall call = { "backup_shared", volid, JSON_OBJECT(J_BOOLEAN("any", with_damaged)) };

        TRY(job_backup_call(j, &call, err));
        *ret = TAKE(call.answer);
        return 0;
}

/* Returns the lengths of the files that the target lacks, by their names. */
static json_object *list_wanted(const Relocation *x)
{
        json_object *wanted = json_empty_object();

        json_object_object_foreach (x->source.files, file, length)
                if (!json_get(x->present, file))
                        JSON_SET(wanted, J_VALUE(file, json_object_get(length)));
        return wanted;
}

int job_relocate_measure(Job *j, const char *from, const char *to, json_object **ret, struct storaged_error *err)
{
        AUTO(relocation_deinit) Relocation x = { 0 };

        TRY(job_backup_inventory(j, from, false, &x.source, err));
        if (x.source.flaw && !x.source.is_marked)
                return error_set(err, -EBADMSG, MSG(BACKUP_IS_DAMAGED, "the backup is damaged: %s"), x.source.flaw);
        TRY(list_shared(j, to, x.source.is_marked, &x.present, err));
        *ret = list_wanted(&x);
        return 0;
}

/* --- copying one file */

static void on_progress(void *userdata, uint64_t done, uint64_t total)
{
        const JobCall *call = userdata;
        const Relocation *x = call->place;

        if (!call->job || !x)
                return;
        if (total == 0 || x->length == 0) /* only copying counts, and not verifying */
                return;
        const uint64_t part = (uint64_t) ((double) done / (double) total * (double) x->length);
        backup_move_report_progress(call->job, x->move, x->done + part, x->total);
}

static json_object *describe_file(const Relocation *x, const char *file, const char *ending)
{
        AUTO(freep) char *path = xasprintf("%s/%s", x->source.directory, file);

        return JSON_OBJECT(J_STRING("from", path), J_STRING("ending", ending));
}

static int fetch_file(Job *j, Relocation *x, const char *file, const char *ending, bool reads_back,
                      struct storaged_error *err)
{
        AUTO(backup_call_deinit)
        BackupCall call = {
                "backup_fetch",          x->move->to,  describe_file(x, file, ending), .limit = x->move->limit,
                .progress = on_progress, .userdata = x
        };

        JSON_SET(call.args, J_BOOLEAN("read-back", reads_back && !x->move->skips_verify));
        task_set_phase(job_get_task(j), "copying");
        x->length = json_get_uint(x->source.files, file, 0);
        TRY(job_backup_copy(j, &call, err));
        x->done += x->length;
        x->length = 0;
        JSON_EACH (row, call.answer) {
                const char *lost = json_object_get_string(row);

                if (strlist_has(&x->lost, lost))
                        continue;
                strlist_append(&x->lost, lost);
                job_log(j, "warning: storage '%s' can't keep this of the file: %s", x->move->move->storage, lost);
        }
        return 0;
}

static int place_file(Job *j, const Relocation *x, const char *file, const char *ending, bool yields,
                      struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_place", x->move->to, describe_file(x, file, ending) };

        JSON_SET(call.args, J_BOOLEAN("yields", yields));
        return job_backup_call(j, &call, err);
}

/* Copies the file that has the backup's stem and this ending, if the backup has it. */
static int copy_small_file(Job *j, Relocation *x, const char *ending, struct storaged_error *err)
{
        const char *manifest = volid_get_file_name(x->move->from);
        AUTO(freep) char *file = xasprintf("%.*s.%s", (int) strcspn(manifest, "."), manifest, ending);

        if (!json_get(x->source.files, file))
                return 0;
        TRY(fetch_file(j, x, file, ending, true, err));
        return place_file(j, x, file, ending, false, err);
}

/* --- copying the disks */

/* Compares one of the disk's files at the target with the manifest. Returns 1 if it is intact, and 0 with `err` if not.
 */
static int is_intact(Job *j, Relocation *x, const ManifestDisk *disk, size_t index, bool is_partial,
                     struct storaged_error *err)
{
        AUTO(backup_call_deinit)
        BackupCall call = { "backup_check", x->move->to, .limit = x->move->limit, .progress = on_progress,
                            .userdata = x };
        ManifestDisk lower = *disk; /* borrows all members. Only a disk's last file can be partial */

        if (disk->layers.n > 0)
                lower.layers.n = index + 1;
        call.args = JSON_OBJECT(J_VALUE("disk", manifest_disk_to_json(&lower)), J_BOOLEAN("partial", is_partial),
                                J_IF(disk->layers.n > 0, J_UINT("layer", index)));
        task_set_phase(job_get_task(j), "verifying");
        const int r = job_backup_copy(j, &call, err);
        if (backup_is_damage(r))
                return 0;
        TRY(r);
        return 1;
}

/*
 * Returns 1 if the target has the layer already, intact. A drain moves all backups, and so reads a layer only with the
 * last one that needs it. It would otherwise read a chain's base again for each backup.
 */
static int has_layer(Job *j, Relocation *x, const ManifestDisk *disk, size_t index, const char *file,
                     struct storaged_error *err)
{
        if (!json_get(x->present, file))
                return 0;
        if (json_get(x->staying, file) || x->move->skips_verify || TRY(is_intact(j, x, disk, index, false, err)))
                return 1;
        job_log(j, "warning: the target's layer is damaged, and is copied again: %s", err->text);
        return 0;
}

/* Finds out whether the source or the target is to blame for the wrong copy that `err` describes. */
static int fail_wrong_copy(Job *j, const Relocation *x, const ManifestDisk *disk, struct storaged_error *err)
{
        const struct storaged_error why = *err;

        TRY(job_stored_backup_verify_layers(j, x->move->from, disk, x->move->limit, err));
        return error_quote(err, -EIO, &why, MSG(BACKUP_COPY_IS_WRONG, "the copy is wrong: %s: check storage '%s'"),
                           why.text, x->move->move->storage);
}

static int copy_disk_file(Job *j, Relocation *x, const ManifestDisk *disk, size_t index, struct storaged_error *err)
{
        AUTO(freep) char *file = backup_name_disk_file(x->move->from, disk, index);
        AUTO(freep) char *ending = xasprintf("%s.qcow2", disk->slot);
        bool is_good = !x->source.is_marked;

        if (!json_get(x->source.files, file) || TRY(has_layer(j, x, disk, index, file, err)))
                return 0;
        job_log(j, "copying %s", file);
        TRY(fetch_file(j, x, file, ending, x->source.is_marked, err));
        if (!x->move->skips_verify)
                is_good = TRY(is_intact(j, x, disk, index, true, err));
        if (!is_good && !x->source.is_marked)
                return fail_wrong_copy(j, x, disk, err);
        return place_file(j, x, file, ending, !is_good, err);
}

/* --- the whole backup */

/* A verification may have marked the source while it was being copied. */
static int check_same_mark(Job *j, const Relocation *x, struct storaged_error *err)
{
        AUTO(backup_inventory_deinit) BackupInventory now = { 0 };

        TRY(job_backup_inventory(j, x->move->from, false, &now, err));
        if (json_object_equal(now.files, x->source.files))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(VOLUME_CHANGED_SINCE_MOVE_PLANNED,
                             "volume '%s' has changed since its move was planned: repeat the move"),
                         x->move->from);
}

/* Checks all but the content of the disks. Damage marks the backup. */
static int check_files(Job *j, const Relocation *x, const char *volid, struct storaged_error *err)
{
        AUTO(stored_backup_deinit) StoredBackup backup = { 0 };

        return x->source.is_marked ? 0 : job_stored_backup_read(j, volid, &backup, err);
}

/* An interrupted removal of an earlier copy may have left its mark behind. */
static int remove_old_mark(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_mark", volid, JSON_OBJECT(J_BOOLEAN("damaged", false)) };

        return job_backup_call(j, &call, err);
}

static int claim_target(Job *j, Relocation *x, struct storaged_error *err)
{
        AUTO(backup_call_deinit)
        BackupCall begin = { "backup_begin", x->move->to, JSON_OBJECT(J_COPY("manifest", x->source.answer)) };

        TRY(job_backup_call(j, &begin, err));
        (void) fault_point("backup.claimed");
        /* Only now, because a layer is safe if a backup lists it after the claim was made. */
        TRY(list_shared(j, x->move->to, x->source.is_marked, &x->present, err));
        AUTO_JSON *wanted = list_wanted(x);
        json_object_object_foreach (wanted, file, length) {
                (void) file;
                x->total += json_object_get_uint64(length);
        }
        return 0;
}

static int copy_files(Job *j, Relocation *x, struct storaged_error *err)
{
        const char *manifest_ending = &GUEST_BACKUP_EXTENSION[1];
        AUTO(freep) char *mark_ending = xasprintf("%s" GUEST_BACKUP_DAMAGED, manifest_ending);

        TRY(claim_target(j, x, err));
        VEC_EACH (disk, &x->source.manifest.disks)
                for (size_t i = 0; i < backup_count_disk_files(disk); i++)
                        TRY(copy_disk_file(j, x, disk, i, err));
        VEC_EACH (file, &x->source.manifest.files)
                TRY(copy_small_file(j, x, manifest_file_kinds[file->kind], err));
        TRY(copy_small_file(j, x, mark_ending, err));
        (void) fault_point("backup.verified");
        TRY(check_same_mark(j, x, err));
        TRY(backup_move_adopt_target(j, x->move, err));
        TRY(copy_small_file(j, x, manifest_ending, err));
        (void) fault_point("backup.published");
        if (!x->source.is_marked)
                TRY(remove_old_mark(j, x->move->to, err));
        return check_files(j, x, x->move->to, err);
}

static int has_drain(Core *c, void *storage, struct storaged_error *err)
{
        (void) err;
        return MODULE_HOOK(has_drain) && MODULE_HOOK(has_drain)(&c->paths, storage) > 0;
}

int job_relocate_copy(Job *j, const BackupMove *move, struct storaged_error *err)
{
        AUTO(relocation_deinit) Relocation x = { move };
        AUTO(leftovers_deinit) Leftovers leftovers = { 0 };

        TRY(job_backup_inventory(j, move->from, false, &x.source, err));
        TRY(check_files(j, &x, move->from, err));
        AUTO(freep) char *storage = xstrndup(move->from, strcspn(move->from, ":"));
        if (TRY(job_in_io_thread(j, has_drain, storage, err)))
                TRY(list_shared(j, move->from, true, &x.staying, err));
        TRY(job_leftovers_await(j, move->to, err));
        TRY(job_leftovers_of_backup(j, x.source.manifest.name, move->to, &leftovers, err));
        const int r = copy_files(j, &x, err);
        job_leftovers_settle(j, &leftovers, r);
        return r;
}

/* The record makes sure that the layers go even after a crash. On a drained storage, no later backup would do that. */
int job_relocate_free(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(leftovers_deinit) Leftovers leftovers = { 0 };
        GuestBackupName name = { 0 };

        (void) guest_backup_name_parse(volid, &name);
        TRY(job_leftovers_of_backup(j, name.guest, volid, &leftovers, err));
        const int r = job_volume_by_id(j, (VolumeCall) { VOLUME_FREE, .is_move = true }, volid, json_empty_object(),
                                       NULL, err);
        job_leftovers_settle(j, &leftovers, r);
        return r;
}
