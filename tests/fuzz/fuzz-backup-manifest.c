/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the name and the manifest of a guest's backup. A name that is accepted must be the one that its parts give,
 * and no disk of a manifest may lead to a file outside the backup.
 */
#include <assert.h>

#include "wire/backup-manifest.h"
#include "wire/backup-name.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO(manifest_deinit) Manifest manifest = { 0 };
        char again[GUEST_BACKUP_NAME_SIZE];
        AUTO_JSON *parsed = NULL;
        GuestBackupName name;

        if (text && guest_backup_name_parse(text, &name)) {
                guest_backup_name_format(name.guest, name.uuid, name.time, name.excluded, again);
                assert(str_ends_with(text, again));
        }
        if (text && guest_backup_parse_layer(text, again))
                assert(guest_backup_name_parse(again, NULL) && !strchr(text, '/'));
        if (json_parse((const char *) data, size, &parsed) < 0 || manifest_from_json(parsed, &manifest) < 0)
                return 0;
        VEC_EACH (disk, &manifest.disks) {
                assert(disk->slot[0] && !strpbrk(disk->slot, "./"));
                VEC_EACH (layer, &disk->layers)
                        assert(str_skip(layer->file, "layer-") && !strpbrk(layer->file, "/ :"));
        }
        VEC_EACH (file, &manifest.files)
                assert(file->kind < MANIFEST_FILE_KINDS);
        return 0;
}
