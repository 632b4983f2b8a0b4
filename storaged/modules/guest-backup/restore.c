/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restore checks that the guest's name and UUID are free, imports each disk into a new volume, and compares that
 * volume with the manifest's checksum. new-guest.c has the steps that it shares with a clone.
 */
#include "modules/guest-backup/restore.h"

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/new-guest.h"
#include "modules/guest-backup/verify.h"
#include "modules/guest-domain/identity.h"
#include "modules/guest/domain/definitions.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

typedef struct Restore {
        const RestoreSpec *spec;
        StoredBackup backup;
        NewGuest guest;
} Restore;

static void restore_deinit(Restore *x)
{
        new_guest_deinit(&x->guest);
        stored_backup_deinit(&x->backup);
}

int guest_restore_check(Core *c, const RestoreSpec *spec, struct storaged_error *err)
{
        TRY(backup_check_volid(spec->volid, err));
        if (!backup_find_storage(c, spec->volid, err))
                return err->code;
        if (spec->name)
                TRY(new_guest_check_name(spec->name, err));
        if (spec->disks && !spec->is_disks_only)
                return error_set_param(err, -EINVAL, "include-disks",
                                       MSG(DISKS_NEED_DISKS_ONLY, "--include-disks works only with --disks-only"));
        return new_guest_check_storage(c, spec->storage, spec->format, err);
}

/* A guest that is restored under its own name keeps its UUID, unless --name is given and a renamed guest has that. */
static int choose_identity(Job *j, Restore *x, struct storaged_error *err)
{
        const Manifest *m = &x->backup.manifest;
        AUTO(inventory_deinit) Inventory guests = { 0 };

        x->guest.name = x->spec->name ?: m->name;
        if (str_eq(x->spec->name, m->name))
                TRY(job_add_recorded_domains(j, &guests, err));
        if (!str_eq(x->guest.name, m->name) || inventory_find_named(&guests, m->uuid))
                new_guest_make_uuid(&x->guest);
        else
                memcpy(x->guest.uuid, m->uuid, sizeof(x->guest.uuid));
        return new_guest_check_name(x->guest.name, err);
}

/* Drops the disks from the manifest that the user has not asked for. */
static int choose_disks(Restore *x, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT, found = STRLIST_INIT;
        Manifest *m = &x->backup.manifest;

        if (!x->spec->disks)
                return 0;
        alloc_check(strlist_split(&wanted, x->spec->disks, ", ") >= 0);
        VEC_EACH (disk, &m->disks)
                if (strlist_has(&wanted, disk->slot)) {
                        strlist_append(&found, disk->slot);
                        m->disks.items[found.n - 1] = *disk;
                }
        m->disks.n = found.n;
        VEC_EACH (slot, &wanted)
                if (!strlist_has(&found, *slot))
                        return error_set_param(err, -ENOENT, "include-disks",
                                               MSG(BACKUP_LACKS_DISK, "the backup lacks the disk %s"), *slot);
        return 0;
}

static int prepare(Job *j, Restore *x, struct storaged_error *err)
{
        const RestoreSpec *spec = x->spec;
        AUTO(freep) char *source = xstrndup(spec->volid, strcspn(spec->volid, ":"));
        const LimitSpec limit = { "restore", { source, spec->storage }, spec->user, spec->bwlimit };

        TRY(guest_restore_check(job_get_core(j), spec, err));
        TRY(job_stored_backup_read(j, spec->volid, &x->backup, err));
        if (x->backup.is_incomplete)
                job_log(j, "warning: this backup may lack writes that bypassed the guest's QEMU");
        x->guest = (NewGuest) { &x->backup.manifest, x->backup.files, .format = spec->format, .vmid = spec->vmid };
        TRY(choose_identity(j, x, err));
        TRY(choose_disks(x, err));
        TRY(job_new_guest_begin(j, &x->guest, err));
        while (x->guest.volids.n < x->backup.manifest.disks.n)
                TRY(new_guest_plan_copy(&x->guest, spec->storage, err));
        TRY(new_guest_check_space(&x->guest, err));
        if (!spec->is_disks_only)
                TRY(job_new_guest_try(j, &x->guest, err));
        return job_limit(j, &limit, &x->guest.limit, err);
}

/* Reading the new volume back proves both that the backup is intact and that the copy is. */
static int restore_disk(Job *j, const Restore *x, size_t index, struct storaged_error *err)
{
        const ManifestDisk *disk = &x->backup.manifest.disks.items[index];
        AUTO(backup_call_deinit) BackupCall send = { "backup_send", x->spec->volid };
        struct storaged_error why = STORAGED_ERROR_INIT;

        send.args = JSON_OBJECT(J_VALUE("disk", manifest_disk_to_json(disk)));
        int r = job_new_guest_import(j, &x->guest, index, &send, err);
        if (r >= 0)
                r = job_new_guest_verify(j, &x->guest, index, disk->checksum, err);
        /* If the data was wrong or unreadable, find out whether the backup is to blame. */
        if ((r == -EBADMSG || r == -EIO) &&
            job_stored_backup_verify_disk(j, x->spec->volid, disk, x->guest.limit, &why) == -EBADMSG)
                return error_quote(err, why.code, &why, "%s", why.text);
        return r;
}

static int create_guest(Job *j, Restore *x, Leftovers *leftovers, struct storaged_error *err)
{
        const Manifest *m = &x->backup.manifest;

        for (size_t i = 0; i < x->guest.volids.n; i++)
                TRY(restore_disk(j, x, i, err));
        if (x->spec->is_disks_only) {
                for (size_t i = 0; i < x->guest.volids.n; i++)
                        job_disk_identity_note_copy(j, x->guest.volids.items[i], m->uuid, m->disks.items[i].slot);
                return job_leftovers_keep(j, leftovers, err);
        }
        TRY(job_new_guest_define(j, &x->guest, err));
        (void) job_leftovers_keep(j, leftovers, err); /* if the record stays, settling it finds the guest */
        return 0;
}

static json_object *list_warnings(const Restore *x)
{
        json_object *warnings = new_guest_list_warnings(&x->guest);

        VEC_EACH (slot, &x->backup.manifest.excluded) {
                AUTO(freep)
                char *text = xasprintf(MSG(RESTORED_GUEST_LACKS_DISK,
                                           "the guest lacks its disk %s, which was excluded from the backup"),
                                       *slot);

                if (!x->spec->disks)
                        json_array_append(warnings, json_string(text));
        }
        return warnings;
}

int job_guest_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(restore_deinit) Restore x = { spec };
        AUTO(leftovers_deinit) Leftovers leftovers = { 0 };
        int r;

        TRY(prepare(j, &x, err));
        AUTO_JSON *warnings = list_warnings(&x);
        if (spec->is_dry_run) {
                *ret = JSON_OBJECT(J_VALUE("warnings", TAKE(warnings)));
                return 0;
        }
        JSON_EACH (warning, warnings)
                job_log(j, "warning: %s", json_object_get_string(warning));
        TRY(job_leftovers_of_restore(j, x.guest.name, spec->is_disks_only ? NULL : x.guest.uuid, &x.guest.volids,
                                     &leftovers, err));
        r = create_guest(j, &x, &leftovers, err);
        job_leftovers_settle(j, &leftovers, r);
        TRY(r);
        if (!spec->is_disks_only)
                job_new_guest_announce(j, &x.guest, "restored");
        *ret = new_guest_to_json(&x.guest);
        return 0;
}
