/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A backup has these steps: describe the guest, record the work, claim the name, copy the disks, let go of the guest,
 * read the files back, and publish the manifest. Whatever the result, leftovers.c then removes the claim and any
 * unpublished files.
 */
#include "modules/guest-backup/backup.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/module.h"
#include "core/nodes/nodes.h"
#include "core/volume/access.h"
#include "modules/guest-backup/active.h"
#include "modules/guest-backup/exclusion.h"
#include "modules/guest-backup/increment.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/module-state.h"
#include "modules/guest-backup/original.h"
#include "modules/guest-backup/stopped.h"
#include "modules/guest-backup/verify.h"
#include "modules/guest/domain/domain.h"
#include "modules/libvirt/pull-backup.h"
#include "wire/backup-name.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

typedef struct Backup {
        const BackupSpec *spec;
        Exclusion exclusion;
        Inventory guests;
        const Guest *guest; /* in `guests` */
        ActiveBackup active;
        ClusterLock *turn;        /* allows one backup of the guest at a time */
        json_object *description; /* the helper's answer to "backup-describe" */
        PullBackup pull;
        Limit *limit;
        Increment increment;
        Manifest manifest;
        char *volid;
} Backup;

static void let_go_of_guest(Backup *b)
{
        active_backup_leave(&b->active);
        b->turn = cluster_lock_release(b->turn);
}

static void backup_deinit(Backup *b)
{
        let_go_of_guest(b);
        exclusion_deinit(&b->exclusion);
        inventory_deinit(&b->guests);
        json_object_put(b->description);
        (void) limit_free(b->limit);
        increment_deinit(&b->increment);
        manifest_deinit(&b->manifest);
        free(b->volid);
}

int guest_backup_check(Core *c, const BackupSpec *spec, struct storaged_error *err)
{
        AUTO(exclusion_deinit) Exclusion exclusion = { 0 };
        const StorageConfig *s;

        TRY(exclusion_parse(spec->excluded, &exclusion, err));
        TRY(backup_check_storage(c, spec->storage, err));
        s = core_find_usable(c, spec->storage, err);
        if (!s)
                return err->code;
        TRY(node_check_quorum(c, s, err));
        return MODULES_CHECK(check_new_volume, c, spec->storage, err);
}

/* --- finding out what to save */

static int describe(Job *j, const Backup *b, json_object **ret, struct storaged_error *err)
{
        json_object *excluded = json_array();

        VEC_EACH (slot, &b->exclusion.slots)
                json_array_append(excluded, json_string(*slot));
        return job_original_describe(j, b->guest, JSON_OBJECT(J_VALUE("exclude", excluded)), ret, err);
}

/* Keeps a disk that the guest does not have out of the backup's name. */
static int drop_idle_exclusions(Job *j, Backup *b, struct storaged_error *err)
{
        AUTO(freep) char *excluded = strlist_join(&b->manifest.excluded, ",");

        VEC_EACH (slot, &b->exclusion.slots)
                if (!strlist_has(&b->manifest.excluded, *slot))
                        job_log(j, "warning: the guest has no disk %s to leave out", *slot);
        exclusion_deinit(&b->exclusion);
        b->exclusion = (Exclusion) { 0 };
        return exclusion_parse(excluded, &b->exclusion, err);
}

static int describe_first(Job *j, Backup *b, struct storaged_error *err)
{
        TRY(describe(j, b, &b->description, err));
        if (json_get_bool(b->description, "active", false) != b->guest->is_running)
                return original_fail_changed(b->guest, err);
        JSON_EACH (slot, json_get(b->description, "excluded")) {
                strlist_append(&b->manifest.excluded, json_object_get_string(slot));
                job_log(j, "%s is excluded from the backup", json_object_get_string(slot));
        }
        JSON_EACH (secret, json_get(b->description, "secrets")) {
                strlist_append(&b->manifest.secrets, json_object_get_string(secret));
                job_log(j,
                        "warning: the guest needs libvirt's secret '%s', which is in no backup: keep its value "
                        "elsewhere",
                        json_object_get_string(secret));
        }
        b->manifest.has_autostart = json_get_bool(b->description, "autostart", false);
        return drop_idle_exclusions(j, b, err);
}

/* Reads the definition and the firmware files again, once the instant of the disks is fixed. */
static int describe_again(Job *j, Backup *b, struct storaged_error *err)
{
        AUTO_JSON *now = NULL;

        TRY(describe(j, b, &now, err));
        if (!json_object_equal(json_get(now, "disks"), json_get(b->description, "disks")) ||
            !json_object_equal(json_get(now, "excluded"), json_get(b->description, "excluded")) ||
            !json_object_equal(json_get(now, "active"), json_get(b->description, "active")))
                return original_fail_changed(b->guest, err);
        JSON_SET(b->description, J_COPY("files", now));
        return 0;
}

/* Chooses the backup's name. No two backups of this node get the same second, so no name is used twice. */
static int choose_name(Job *j, Backup *b, struct storaged_error *err)
{
        GuestBackupModuleState *state = guest_backup_module_state(job_get_core(j));
        Manifest *m = &b->manifest;
        char file[GUEST_BACKUP_NAME_SIZE];

        while ((m->time = (int64_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC)) == state->last_time)
                TRY(job_sleep(j, 100 * USEC_PER_MSEC, err));
        state->last_time = m->time;
        m->version = MANIFEST_VERSION_PLAIN;
        m->job = xstrdup(b->spec->job ?: MANIFEST_BY_HAND);
        m->name = xstrdup(b->guest->name);
        m->node = xstrdup(job_get_core(j)->node);
        m->was_running = b->guest->is_running;
        (void) snprintf(m->uuid, sizeof(m->uuid), "%s", b->guest->uuid);
        const bool has_disks = json_count_rows(json_get(b->description, "disks")) > 0;
        guest_backup_name_format(m->name, m->uuid, m->time, has_disks ? b->exclusion.label : GUEST_BACKUP_NO_DISK,
                                 file);
        b->volid = xasprintf("%s:backup/%s", b->spec->storage, file);
        return 0;
}

/* --- copying the disks */

/* *ret is the answer of the call "backup_write". */
static int write_disk(Job *j, Backup *b, json_object *disk, json_object **ret, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall write = { "backup_write", b->volid, .limit = b->limit };

        TRY(job_increment_plan_disk(j, &b->increment, disk, &write.args, err));
        if (b->guest->is_running) {
                JSON_SET(write.args, J_VALUE("source", JSON_OBJECT(J_STRING("socket", b->pull.socket))));
                TRY(job_backup_copy(j, &write, err));
        } else {
                TRY(job_stopped_copy_disk(j, b->guest, disk, &write, err));
        }
        *ret = TAKE(write.answer);
        return 0;
}

static int copy_disk(Job *j, Backup *b, json_object *disk, struct storaged_error *err)
{
        const char *slot = json_get_string(disk, "slot");
        AUTO_JSON *answer = NULL;
        ManifestDisk written = { 0 };

        job_log(j, "copying %s", slot);
        TRY(write_disk(j, b, disk, &answer, err));
        if (json_get(answer, "parent-error")) {
                job_log(j, "warning: %s can't build on the previous backup: %s", slot,
                        json_get_string(answer, "parent-error"));
                json_object_put(TAKE(answer));
                increment_reject_parent(&b->increment, slot);
                TRY(write_disk(j, b, disk, &answer, err));
        }
        TRY(json_struct_read(manifest_disk_fields, json_get(answer, "disk"), &written, err));
        VEC_APPEND(&b->manifest.disks, written);
        if (written.is_encrypted || written.layers.n > 0)
                b->manifest.version = MANIFEST_VERSION;
        if (written.layers.n > 0)
                job_log(j, "%s: %s, because %s; added %.1f MiB", slot, backup_methods[written.method],
                        backup_reason_to_text(written.reason), (double) written.file_size / (1 << 20));
        return 0;
}

static int copy_disks(Job *j, void *backup, struct storaged_error *err)
{
        Backup *b = backup;

        TRY(describe_again(j, b, err));
        JSON_EACH (disk, json_get(b->description, "disks"))
                TRY(copy_disk(j, b, disk, err));
        return 0;
}

/* Refuses a disk that is being moved or getting other snapshots, because libvirt's backup would make that work fail. */
static int check_not_changing(Job *j, json_object *disk, struct storaged_error *err)
{
        const VolumeAccess access = { .intent = TO_MIGRATE, .node = job_get_core(j)->node };
        AUTO(freep) VolumeRecords *records = NULL;

        if (!json_get(disk, "volume"))
                return 0;
        TRY(job_read_records(j, json_get_string(disk, "volume"), &records, err));
        return volume_access_next(records, &access, err);
}

static int copy_running(Job *j, Backup *b, struct storaged_error *err)
{
        AUTO_JSON *slots = json_array();

        JSON_EACH (disk, json_get(b->description, "disks")) {
                TRY(check_not_changing(j, disk, err));
                TRY(job_increment_begin_bitmap(j, &b->increment, json_get_string(disk, "slot"), err));
                json_array_append(slots, json_string(json_get_string(disk, "slot")));
        }
        if (json_count_rows(slots) == 0)
                return describe_again(j, b, err);
        b->pull = (PullBackup) { b->guest, slots, copy_disks, b };
        TRY(job_pull_backup(j, &b->pull, err));
        b->manifest.was_frozen = b->pull.was_frozen;
        if (*b->pull.freeze_failure)
                b->manifest.freeze_failure = xstrdup(b->pull.freeze_failure);
        return 0;
}

static int copy_stopped(Job *j, Backup *b, struct storaged_error *err)
{
        AUTO(disk_locks_deinit) DiskLocks locks = { 0 };
        int r = job_stopped_lock_disks(j, b->guest, json_get(b->description, "disks"), READ_FOR_BACKUP, &locks, err);

        if (r >= 0)
                r = copy_disks(j, b, err);
        if (r < 0 && !b->active.has_yielded)
                b->active.has_yielded = job_stopped_has_lost_disk(j, &locks);
        TRY(r);
        return job_stopped_unlock_disks(j, b->guest, &locks, err);
}

/* --- the whole backup */

static int publish(Job *j, const Backup *b, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_publish", b->volid };

        call.args = JSON_OBJECT(J_VALUE("manifest", json_checked(json_struct_new(manifest_fields, &b->manifest))));
        /* This backup has then marked its parent itself, for a disk that it has saved in full. */
        JSON_SET(call.args, J_BOOLEAN("knows-damage", increment_has_rejected_parent(&b->increment)));
        call.attachment = json_get(b->description, "files");
        TRY(job_check_stop(j, err));
        job_undo(j);
        TRY(job_backup_call(j, &call, err));
        (void) fault_point("backup.published");
        backup_announce_volume(job_get_core(j), b->volid);
        return 0;
}

static int write_backup(Job *j, Backup *b, struct storaged_error *err)
{
        b->increment = (Increment) { b->spec->chain, b->guest, b->volid };
        TRY(job_increment_claim(j, &b->increment, err));
        (void) fault_point("backup.claimed");
        task_set_phase(job_get_task(j), "copying");
        TRY(b->guest->is_running ? copy_running(j, b, err) : copy_stopped(j, b, err));
        let_go_of_guest(b);
        (void) fault_point("backup.copied");
        VEC_EACH (disk, &b->manifest.disks)
                TRY(job_stored_backup_read_back(j, b->volid, disk, b->limit, err));
        (void) fault_point("backup.verified");
        job_increment_mark_earlier(j, &b->increment, &b->manifest, b->limit);
        return publish(j, b, err);
}

static int back_up(Job *j, Backup *b, struct storaged_error *err)
{
        const LimitSpec limit = { "backup", { b->spec->storage }, b->spec->user, b->spec->bwlimit };
        AUTO(leftovers_deinit) Leftovers leftovers = { 0 };
        int r;

        TRY(job_pull_backup_lock(j, b->guest, &b->turn, err));
        TRY(describe_first(j, b, err));
        TRY(job_limit(j, &limit, &b->limit, err));
        TRY(choose_name(j, b, err));
        TRY(job_leftovers_of_backup(j, b->guest->name, b->volid, &leftovers, err));
        r = write_backup(j, b, err);
        let_go_of_guest(b);
        job_leftovers_settle(j, &leftovers, r);
        return r;
}

/* Returns whether the running guest has ended before its disks were copied, as when it is shut down from inside. */
static bool has_lost_guest(const Core *c, const Backup *b)
{
        const bool is_copied =
                b->description && b->manifest.disks.n == json_count_rows(json_get(b->description, "disks"));
        pid_t pid = 0;

        return b->guest->is_running && !is_copied && domain_read_pid(c, b->guest->name, &pid, NULL) >= 0 && pid == 0;
}

static int fail_yielded(const Backup *b, struct storaged_error *err)
{
        return error_set_about(
                err, -EAGAIN, ABOUT(.guest = b->guest->id),
                MSG(BACKUP_GAVE_WAY, "the backup has given way to a start, stop or migration of guest %s"),
                b->guest->id);
}

int job_guest_backup(Job *j, const BackupSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(backup_deinit) Backup b = { spec, .active.is_scheduled = spec->job };
        Core *c = job_get_core(j);
        int r;

        TRY(guest_backup_check(c, spec, err));
        TRY(exclusion_parse(spec->excluded, &b.exclusion, err));
        TRY(job_original_find(j, spec->guest, &b.guests, &b.guest, err));
        if (spec->job && backup_get_postponement(c, b.guest->name, b.guest->uuid) > now_usec())
                return fail_yielded(&b, err);
        active_backup_enter(&b.active, j, b.guest);
        r = back_up(j, &b, err);
        if (r < 0 && (b.active.has_yielded || has_lost_guest(c, &b)))
                return fail_yielded(&b, err);
        TRY(r);
        job_log(j, "backed up guest %s to '%s'", b.guest->id, b.volid);
        *ret = json_string(b.volid);
        return 0;
}
