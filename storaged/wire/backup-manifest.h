/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The manifest of a libvirt guest's backup, which says what the backup's other files must contain. Pure; fuzzed. */
#include "base/digest.h"
#include "wire/backup-name.h"
#include "wire/json-struct.h"

#define MANIFEST_SLOT_SIZE 32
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

/* A disk, whose file is STEM.SLOT.qcow2. */
typedef struct ManifestDisk {
        char slot[MANIFEST_SLOT_SIZE]; /* libvirt's name for the disk, such as vda */
        uint64_t size;                 /* as the guest sees it */
        uint64_t file_size;
        char checksum[17]; /* of the guest's data; see host/worker/checksum.h */
        char format[16];   /* of the guest's disk; empty in a backup of 0.6.0 */
        bool is_encrypted; /* the data is the disk's image in that format, byte by byte, and not what the guest sees */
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
/*
 * Reads a manifest into a zeroed struct, which needs manifest_deinit() even after a failure. Returns -EBADMSG if it is
 * invalid, and -EOPNOTSUPP if a later release has written it.
 */
int manifest_from_json(json_object *o, Manifest *ret);
/* Returns whether the slot is safe as a part of a file's or a volume's name. */
bool manifest_slot_is_valid(const char *slot);
