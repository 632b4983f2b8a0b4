/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/backup-inventory.h"

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-backup/calls.h"
#include "wire/json-literal.h"
#include "wire/guest.h"

void backup_inventory_deinit(BackupInventory *b)
{
        json_object_put(b->answer);
        manifest_deinit(&b->manifest);
}

int job_backup_inventory(Job *j, const char *volid, bool checks_headers, BackupInventory *ret,
                         struct storaged_error *err)
{
        AUTO(backup_call_deinit)
        BackupCall call = { "backup_inventory", volid, JSON_OBJECT(J_BOOLEAN("check", checks_headers)) };

        TRY(job_backup_call(j, &call, err));
        ret->answer = TAKE(call.answer);
        ret->directory = json_get_string(ret->answer, "directory");
        ret->flaw = json_get_string(ret->answer, "flaw");
        ret->files = json_get(ret->answer, "files");
        ret->is_marked = json_get_bool(ret->answer, "marked", false);
        return json_struct_read(manifest_fields, json_get(ret->answer, "manifest"), &ret->manifest, err);
}

size_t backup_count_disk_files(const ManifestDisk *disk)
{
        return disk->layers.n > 0 ? disk->layers.n : 1;
}

char *backup_name_disk_file(const char *volid, const ManifestDisk *disk, size_t index)
{
        const char *manifest = volid_get_file_name(volid);

        if (disk->layers.n > 0)
                return xstrdup(disk->layers.items[index].file);
        return xasprintf("%.*s.%s.qcow2", (int) strcspn(manifest, "."), manifest, disk->slot);
}

/* --- the API's description */

static json_object *describe_layer(const BackupInventory *b, const char *volid, const ManifestDisk *disk, size_t index,
                                   bool with_paths)
{
        AUTO(freep) char *file = backup_name_disk_file(volid, disk, index);
        AUTO(freep) char *path = with_paths ? xasprintf("%s/%s", b->directory, file) : NULL;
        const uint64_t size = disk->layers.n > 0 ? disk->layers.items[index].file_size : disk->file_size;
        GuestBackupName writer = { .time = b->manifest.time };
        char manifest[GUEST_BACKUP_NAME_SIZE];

        if (guest_backup_parse_layer(file, manifest))
                (void) guest_backup_name_parse(manifest, &writer);
        return JSON_OBJECT(J_STRING("file", file), J_UINT("size", size), J_INT("time", writer.time),
                           J_STRING("path", path), J_IF(!json_get(b->files, file), J_BOOL01("missing", true)));
}

static json_object *describe_disk(const BackupInventory *b, const char *volid, const ManifestDisk *disk,
                                  bool with_paths)
{
        const bool has_reason = disk->reason != REASON_NONE;
        json_object *layers = json_array();

        for (size_t i = 0; i < backup_count_disk_files(disk); i++)
                json_array_append(layers, describe_layer(b, volid, disk, i, with_paths));
        return JSON_OBJECT(J_STRING("disk", disk->slot), J_UINT("size", disk->size),
                           J_STRING("method", backup_methods[disk->method] ?: "plain"),
                           J_IF(has_reason, J_STRING("reason", backup_reasons[disk->reason])),
                           J_IF(has_reason, J_STRING("reason-text", backup_reason_to_text(disk->reason))),
                           J_BOOL01("compressed", disk->is_compressed), J_BOOL01("encrypted", disk->is_encrypted),
                           J_VALUE("layers", layers));
}

json_object *backup_inventory_to_json(const BackupInventory *b, const char *volid, bool with_paths)
{
        json_object *disks = json_array(), *paths = with_paths ? json_array() : NULL;

        VEC_EACH (disk, &b->manifest.disks)
                json_array_append(disks, describe_disk(b, volid, disk, with_paths));
        json_object_object_foreach (b->files, file, length) {
                AUTO(freep) char *path = xasprintf("%s/%s", b->directory, file);

                (void) length;
                if (paths)
                        json_array_append(paths, json_string(path));
        }
        return JSON_OBJECT(J_VALUE("disks", disks), J_VALUE("paths", paths),
                           J_BOOL01("invalid", b->is_marked || b->flaw));
}
