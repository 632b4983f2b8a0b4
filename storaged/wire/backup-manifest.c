/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/backup-manifest.h"

#include "base/try.h"
#include "wire/json-literal.h"

const char *const manifest_file_kinds[MANIFEST_FILE_KINDS] = { "xml", "nvram", "tpm" };

static const JsonField file_fields[] = {
        JSON_ENUM(ManifestFile, kind, "kind", manifest_file_kinds, JSON_REQUIRED),
        JSON_CHARS(ManifestFile, sha1, "sha1", JSON_REQUIRED),
        { 0 },
};

static const JsonField layer_fields[] = {
        JSON_STRING(ManifestLayer, file, "file", JSON_REQUIRED),
        JSON_UINT(ManifestLayer, file_size, "file-size", JSON_REQUIRED),
        JSON_CHARS(ManifestLayer, checksum, "checksum", JSON_REQUIRED),
        JSON_UINT(ManifestLayer, n_blocks, "blocks"),
        { 0 },
};

const JsonField manifest_disk_fields[] = {
        JSON_CHARS(ManifestDisk, slot, "slot", JSON_REQUIRED),
        JSON_UINT(ManifestDisk, size, "size", JSON_REQUIRED),
        JSON_UINT(ManifestDisk, file_size, "file-size", JSON_REQUIRED),
        JSON_CHARS(ManifestDisk, checksum, "checksum", JSON_REQUIRED),
        JSON_CHARS(ManifestDisk, format, "format"),
        JSON_BOOL(ManifestDisk, is_encrypted, "encrypted"),
        JSON_BOOL(ManifestDisk, is_compressed, "compressed"),
        JSON_UINT(ManifestDisk, data_size, "data-size"),
        JSON_STRUCTS(ManifestDisk, layers, "layers", layer_fields),
        JSON_ENUM(ManifestDisk, method, "method", backup_methods),
        JSON_ENUM(ManifestDisk, reason, "reason", backup_reasons, JSON_LENIENT),
        JSON_UINT(ManifestDisk, n_unread, "unread"),
        JSON_CHARS(ManifestDisk, token, "token"),
        JSON_BOOL(ManifestDisk, has_found_bypass, "bypass"),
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

void manifest_disk_deinit(ManifestDisk *disk)
{
        json_struct_deinit(manifest_disk_fields, disk);
}

json_object *manifest_disk_to_json(const ManifestDisk *disk)
{
        return json_checked(json_struct_new(manifest_disk_fields, disk));
}

const ManifestDisk *manifest_find_disk(const Manifest *m, const char *slot)
{
        VEC_EACH (disk, &m->disks)
                if (str_eq(disk->slot, slot))
                        return disk;
        return NULL;
}

bool manifest_has_layers(const Manifest *m)
{
        VEC_EACH (disk, &m->disks)
                if (disk->layers.n > 0)
                        return true;
        return false;
}

bool manifest_slot_is_valid(const char *slot)
{
        const size_t len = slot ? strlen(slot) : 0;

        return len > 0 && len < MANIFEST_SLOT_SIZE && strspn(slot, "abcdefghijklmnopqrstuvwxyz0123456789") == len;
}

/* A layer must be one of the same guest, and no later than the backup. The removal of layers relies on both. */
static bool has_valid_layers(const Manifest *m, const ManifestDisk *disk)
{
        if (disk->layers.n == 0)
                return disk->n_unread == 0;
        if (m->version < MANIFEST_VERSION || disk->layers.n > MANIFEST_LAYERS_MAX || disk->n_unread >= disk->layers.n)
                return false;
        VEC_EACH (layer, &disk->layers) {
                char manifest[GUEST_BACKUP_NAME_SIZE];
                GuestBackupName writer;

                if (!guest_backup_parse_layer(layer->file, manifest) || !guest_backup_name_parse(manifest, &writer))
                        return false;
                if (!str_eq(writer.uuid, m->uuid) || writer.time > m->time)
                        return false;
        }
        return true;
}

static bool has_valid_disks(const Manifest *m)
{
        VEC_EACH (disk, &m->disks) {
                if (!manifest_slot_is_valid(disk->slot) || manifest_find_disk(m, disk->slot) != disk)
                        return false;
                if (!has_valid_layers(m, disk))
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
        if (json_get_uint(o, "version", 0) > MANIFEST_VERSION)
                return -EOPNOTSUPP;
        TRY(json_struct_read(manifest_fields, o, ret, NULL));
        return ret->version >= MANIFEST_VERSION_PLAIN && has_valid_disks(ret) && has_valid_files(ret) ? 0 : -EBADMSG;
}
