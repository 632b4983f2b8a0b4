/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/verify.h"

#include "base/try.h"
#include "modules/guest-backup/calls.h"
#include "wire/backup-name.h"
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
static void set_mark(Job *j, const char *volid, bool is_damaged)
{
        AUTO(backup_call_deinit)
        BackupCall call = { "backup_mark", volid, JSON_OBJECT(J_BOOLEAN("damaged", is_damaged)) };
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_backup_call(j, &call, &why) < 0)
                job_log(j, "warning: the result of the verification can't be recorded: %s", why.text);
}

/* Handles the result of a check. QEMU reports broken tables as an I/O error, so that counts as damage, too. */
static int note_result(Job *j, const char *volid, int r, struct storaged_error *err)
{
        struct storaged_error why;

        if (r != -EBADMSG && r != -EIO)
                return r;
        why = *err;
        set_mark(j, volid, true);
        return error_set(err, -EBADMSG, MSG(BACKUP_IS_DAMAGED, "the backup is damaged: %s"), why.text);
}

int job_stored_backup_read(Job *j, const char *volid, StoredBackup *ret, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_read", volid };

        TRY(note_result(j, volid, job_backup_call(j, &call, err), err));
        ret->files = json_object_get(json_get(call.answer, "files"));
        return json_struct_read(manifest_fields, json_get(call.answer, "manifest"), &ret->manifest, err);
}

int job_stored_backup_verify_disk(Job *j, const char *volid, const ManifestDisk *disk, bool is_partial, Limit *limit,
                                  struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall call = { "backup_check", volid, .limit = limit };
        int r;

        call.args = JSON_OBJECT(J_VALUE("disk", json_checked(json_struct_new(manifest_disk_fields, disk))),
                                J_BOOLEAN("partial", is_partial));
        task_set_phase(job_get_task(j), "verifying");
        r = job_backup_copy(j, &call, err);
        TRY(is_partial ? r : note_result(j, volid, r, err));
        job_log(j, "verified %s: checksum %s", disk->slot, disk->checksum);
        return 0;
}

int job_stored_backup_verify(Job *j, const char *volid, Limit *limit, struct storaged_error *err)
{
        AUTO(stored_backup_deinit) StoredBackup backup = { 0 };

        TRY(job_stored_backup_read(j, volid, &backup, err));
        VEC_EACH (disk, &backup.manifest.disks)
                TRY(job_stored_backup_verify_disk(j, volid, disk, false, limit, err));
        set_mark(j, volid, false);
        return 0;
}
