/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/verify.h"

#include "base/try.h"
#include "modules/guest-backup/calls.h"
#include "wire/backup-name.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

void stored_backup_deinit(StoredBackup *b)
{
        manifest_deinit(&b->manifest);
        json_object_put(b->files);
}

int backup_check_volid(const char *volid, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        if (!str_skip(volname, "backup/") || !guest_backup_name_parse(volname, NULL))
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(NOT_A_GUEST_BACKUP, "'%s' is not the backup of a libvirt guest"), volid);
        return 0;
}

/* A storage that is read-only or full can't take the mark, which must not change the result of the check. */
static void set_mark(Job *j, const char *volid, const char *key, bool value, const char *layer)
{
        AUTO(backup_call_deinit)
        BackupCall call = { "backup_mark", volid, JSON_OBJECT(J_BOOLEAN(key, value), J_STRING("layer", layer)) };
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_backup_call(j, &call, &why) < 0)
                job_log(j, "warning: the result of the verification can't be recorded: %s", why.text);
}

void job_stored_backup_mark_incomplete(Job *j, const char *volid, const char *layer)
{
        set_mark(j, volid, "incomplete", true, layer);
}

/* QEMU reports broken tables as an I/O error, so that counts as damage, too. */
bool backup_is_damage(int r)
{
        return r == -EBADMSG || r == -EIO;
}

static int report_damage(Job *j, const char *volid, struct storaged_error *err)
{
        const struct storaged_error why = *err;

        set_mark(j, volid, "damaged", true, NULL);
        return error_quote(err, -EBADMSG, &why, MSG(BACKUP_IS_DAMAGED, "the backup is damaged: %s"), why.text);
}

int job_stored_backup_read(Job *j, const char *volid, StoredBackup *ret, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_read", volid };
        const int r = job_backup_call(j, &call, err);

        if (backup_is_damage(r))
                return report_damage(j, volid, err);
        TRY(r);
        ret->files = json_object_get(json_get(call.answer, "files"));
        ret->is_incomplete = json_get_bool(call.answer, "incomplete", false);
        return json_struct_read(manifest_fields, json_get(call.answer, "manifest"), &ret->manifest, err);
}

/* Takes the reference to `args`, which has what the call "backup_check" needs besides the disk. */
static int check_disk(Job *j, const char *volid, const ManifestDisk *disk, json_object *args, Limit *limit,
                      struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_check", volid, args, .limit = limit };

        JSON_SET(args, J_VALUE("disk", manifest_disk_to_json(disk)));
        task_set_phase(job_get_task(j), "verifying");
        return job_backup_copy(j, &call, err);
}

/* Marks all backups that need the lowest damaged layer, which include those that need a higher one of this chain. */
static void trace_damage(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        size_t index = 0;
        int r = 0;

        for (; index < disk->layers.n && r >= 0; index++)
                r = check_disk(j, volid, disk, JSON_OBJECT(J_UINT("layer", index)), limit, &why);
        if (!backup_is_damage(r))
                return;
        job_log(j, "all backups that need this layer are marked as invalid: %s", why.text);
        set_mark(j, volid, "damaged", true, disk->layers.items[index - 1].file);
}

int job_stored_backup_verify_disk(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit,
                                  struct storaged_error *err)
{
        int r = check_disk(j, volid, disk, json_empty_object(), limit, err);

        if (backup_is_damage(r)) {
                r = report_damage(j, volid, err);
                trace_damage(j, volid, disk, limit);
        }
        TRY(r);
        job_log(j, "verified %s: checksum %s", disk->slot, disk->checksum);
        return 0;
}

int job_stored_backup_verify_layers(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit,
                                    struct storaged_error *err)
{
        for (size_t i = 0; i < disk->layers.n; i++) {
                const int r = check_disk(j, volid, disk, JSON_OBJECT(J_UINT("layer", i)), limit, err);

                if (backup_is_damage(r)) {
                        set_mark(j, volid, "damaged", true, disk->layers.items[i].file);
                        return report_damage(j, volid, err);
                }
                TRY(r);
        }
        return disk->layers.n > 0 ? 0 : job_stored_backup_verify_disk(j, volid, disk, limit, err);
}

int job_stored_backup_read_back(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit,
                                struct storaged_error *err)
{
        json_object *args =
                JSON_OBJECT(J_BOOLEAN("partial", true), J_IF(disk->layers.n > 0, J_UINT("layer", disk->layers.n - 1)));

        TRY(check_disk(j, volid, disk, args, limit, err));
        if (disk->method == BACKUP_TRACKED) /* the lower layers were not read */
                job_log(j, "verified the new layer of %s", disk->slot);
        else
                job_log(j, "verified %s: checksum %s", disk->slot, disk->checksum);
        return 0;
}

int job_stored_backup_verify(Job *j, const char *volid, Limit *limit, struct storaged_error *err)
{
        AUTO(stored_backup_deinit) StoredBackup backup = { 0 };

        TRY(job_stored_backup_read(j, volid, &backup, err));
        VEC_EACH (disk, &backup.manifest.disks)
                TRY(job_stored_backup_verify_disk(j, volid, disk, limit, err));
        if (backup.is_incomplete)
                return error_set(err, -EBADMSG,
                                 MSG(BACKUP_MAY_LACK_WRITES,
                                     "the backup's files are intact, but it may lack writes that bypassed the guest's "
                                     "QEMU: use an earlier or a later backup"));
        set_mark(j, volid, "damaged", false, NULL);
        return 0;
}
