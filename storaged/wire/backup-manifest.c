/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/backup-manifest.h"

#include "base/try.h"

const char *const manifest_file_kinds[MANIFEST_FILE_KINDS] = { "xml", "nvram", "tpm" };

static const JsonField file_fields[] = {
        JSON_ENUM(ManifestFile, kind, "kind", manifest_file_kinds, JSON_REQUIRED),
        JSON_CHARS(ManifestFile, sha1, "sha1", JSON_REQUIRED),
        { 0 },
};

const JsonField manifest_disk_fields[] = {
        JSON_CHARS(ManifestDisk, slot, "slot", JSON_REQUIRED),
        JSON_UINT(ManifestDisk, size, "size", JSON_REQUIRED),
        JSON_UINT(ManifestDisk, file_size, "file-size", JSON_REQUIRED),
        JSON_CHARS(ManifestDisk, checksum, "checksum", JSON_REQUIRED),
        JSON_CHARS(ManifestDisk, format, "format"),
        JSON_BOOL(ManifestDisk, is_encrypted, "encrypted"),
        { 0 },
};

const JsonField manifest_fields[] = {
        JSON_UINT(Manifest, version, "version", JSON_REQUIRED),
        JSON_STRING(Manifest, name, "name", JSON_REQUIRED),
        JSON_CHARS(Manifest, uuid, "uuid", JSON_REQUIRED),
        JSON_STRING(Manifest, node, "node", JSON_REQUIRED),
        JSON_INT(Manifest, time, "time", JSON_REQUIRED),
        JSON_BOOL(Manifest, was_running, "running", JSON_ALWAYS),
        JSON_BOOL(Manifest, was_frozen, "frozen", JSON_ALWAYS),
        JSON_STRUCTS(Manifest, disks, "disks", manifest_disk_fields, JSON_REQUIRED),
        JSON_STRINGS(Manifest, excluded, "excluded", JSON_ALWAYS),
        JSON_STRUCTS(Manifest, files, "files", file_fields, JSON_REQUIRED),
        JSON_STRING(Manifest, job, "job"),
        JSON_STRING(Manifest, freeze_failure, "freeze-failure"),
        JSON_STRINGS(Manifest, secrets, "secrets"),
        JSON_BOOL(Manifest, has_autostart, "autostart"),
        { 0 },
};

void manifest_deinit(Manifest *m)
{
        json_struct_deinit(manifest_fields, m);
}

bool manifest_slot_is_valid(const char *slot)
{
        const size_t len = slot ? strlen(slot) : 0;

        return len > 0 && len < MANIFEST_SLOT_SIZE && strspn(slot, "abcdefghijklmnopqrstuvwxyz0123456789") == len;
}

static bool has_valid_disks(const Manifest *m)
{
        VEC_EACH (disk, &m->disks) {
                if (!manifest_slot_is_valid(disk->slot))
                        return false;
                for (const ManifestDisk *earlier = m->disks.items; earlier < disk; earlier++)
                        if (str_eq(earlier->slot, disk->slot))
                                return false;
        }
        return true;
}

static bool has_valid_files(const Manifest *m)
{
        unsigned seen = 0;

        VEC_EACH (file, &m->files) {
                if (seen & 1u << file->kind)
                        return false;
                seen |= 1u << file->kind;
        }
        return seen & 1u << MANIFEST_XML;
}

int manifest_from_json(json_object *o, Manifest *ret)
{
        if (json_get_uint(o, "version", 0) > MANIFEST_VERSION_ENCRYPTED)
                return -EOPNOTSUPP;
        TRY(json_struct_read(manifest_fields, o, ret, NULL));
        return ret->version >= MANIFEST_VERSION && has_valid_disks(ret) && has_valid_files(ret) ? 0 : -EBADMSG;
}
