/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The manifest of a libvirt guest's backup, which says what the backup's other files must contain. Pure; fuzzed. */
#include "base/digest.h"
#include "wire/backup-method.h"
#include "wire/backup-name.h"
#include "wire/json-struct.h"

#define MANIFEST_LAYERS_MAX 100
#define MANIFEST_CHECKSUM_SIZE 17
#define MANIFEST_TOKEN_SIZE 33
#define MANIFEST_BY_HAND "by hand" /* in place of a job's id, which has no blank */

/* The small files of a backup. Each name is also the file's extension. */
enum manifest_file_kind {
        MANIFEST_XML,
        MANIFEST_NVRAM,
        MANIFEST_TPM,
        MANIFEST_FILE_KINDS,
};

extern const char *const manifest_file_kinds[MANIFEST_FILE_KINDS];

typedef struct ManifestFile {
        enum manifest_file_kind kind;
        char sha1[DIGEST_SHA1_HEX];
} ManifestFile;

/* A qcow2 file with the blocks in which a disk differs from the layers below. */
typedef struct ManifestLayer {
        char *file; /* the name, without a directory */
        uint64_t file_size;
        char checksum[MANIFEST_CHECKSUM_SIZE]; /* of the layer's own blocks, so that damage can be traced to one file */
        uint64_t n_blocks; /* how many blocks an overlay replaces, also by zeroes, which no checksum shows; 0 in a base
                            */
} ManifestLayer;

/* A disk. Without layers, its only file is STEM.SLOT.qcow2. */
typedef struct ManifestDisk {
        char slot[MANIFEST_SLOT_SIZE];         /* libvirt's name for the disk, such as vda */
        uint64_t size;                         /* as the guest sees it */
        uint64_t file_size;                    /* of the file that this backup has written */
        char checksum[MANIFEST_CHECKSUM_SIZE]; /* of the guest's data; see host/worker/checksum.h */
        char format[16];                       /* of the guest's disk; empty in a backup of 0.6.0 */
        bool is_encrypted; /* the data is the disk's image in that format, byte by byte, and not what the guest sees */
        bool is_compressed;
        uint64_t data_size; /* of the blocks that are not zero; 0 also in a backup of 0.6.0 */

        /* Only an incremental backup has the following members. */
        VEC(ManifestLayer) layers; /* all that the disk needs, the base first */
        enum backup_method method;
        enum backup_reason reason;
        uint64_t n_unread;               /* how many tracked backups in a row end with this one */
        char token[MANIFEST_TOKEN_SIZE]; /* names the bitmap that records the changes since this backup, or is empty */
        bool has_found_bypass;           /* the comparison has found changes that the bitmap had not recorded */
} ManifestDisk;

typedef struct Manifest {
        uint64_t version;
        char *name; /* the guest's name */
        char uuid[37];
        char *node;
        int64_t time;
        bool was_running, was_frozen;
        VEC(ManifestDisk) disks;
        StrList excluded; /* the slots of the disks that were left out on request */
        VEC(ManifestFile) files;
        char *job; /* the job that has made the backup; MANIFEST_BY_HAND if it was made by hand, and NULL if by 0.6.0 */
        char *freeze_failure; /* why a guest that should have an agent was not frozen, or NULL */
        StrList secrets;      /* libvirt's secrets that the guest needs, which are not in the backup */
        bool has_autostart;
} Manifest;

extern const JsonField manifest_fields[], manifest_disk_fields[];

void manifest_deinit(Manifest *m);
void manifest_disk_deinit(ManifestDisk *disk);
json_object *manifest_disk_to_json(const ManifestDisk *disk);
/* Returns the disk in this slot, borrowed, or NULL. */
const ManifestDisk *manifest_find_disk(const Manifest *m, const char *slot);
bool manifest_has_layers(const Manifest *m);
/*
 * Reads a manifest into a zeroed struct, which needs manifest_deinit() even after a failure. Returns -EBADMSG if it is
 * invalid, and -EOPNOTSUPP if a later release has written it.
 */
int manifest_from_json(json_object *o, Manifest *ret);
/* Returns whether the slot is safe as a part of a file's or a volume's name. */
bool manifest_slot_is_valid(const char *slot);
