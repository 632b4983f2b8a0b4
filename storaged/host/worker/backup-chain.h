/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The qcow2 files of one disk in a guest backup, and how QEMU opens them. A disk without layers counts as a chain of
 * one file. -EBADMSG always means that the backup is damaged.
 */
#include "host/worker/backup-files.h"

typedef struct ChainFile {
        char *path;
        const char *name; /* by which the next layer's header names it; borrowed. NULL if the disk has no layers */
        uint64_t file_size;
} ChainFile;

typedef VEC(ChainFile) BackupChain; /* the base first */

void backup_chain_deinit(BackupChain *chain);
/* Lists the disk's files. With `is_partial`, the last one is not published yet. The storage is not touched. */
BackupChain backup_chain_list(const BackupFiles *f, const ManifestDisk *disk, bool is_partial);
/* Checks that one file exists, and has the right length. */
int backup_chain_check_size(const ChainFile *file, struct storaged_error *err);
/*
 * Checks the header of one file: it must be an image of `size` bytes that names the previous layer, and no other file.
 * Tools that run as root would otherwise copy that file into a guest.
 */
int backup_chain_check_header(const BackupChain *chain, size_t index, uint64_t size, struct storaged_error *err);
/* Runs both checks for all files. */
int backup_chain_check(const BackupChain *chain, uint64_t size, struct storaged_error *err);

/* Returns QEMU's name for the image that consists of these n files, which the caller frees. */
char *backup_chain_name_image(const ChainFile *files, size_t n);
/* Likewise for writing to a new file on top of them; n may be 0. QEMU flushes nothing, so the caller must. */
char *backup_chain_name_target(const ChainFile *files, size_t n, const char *path, bool is_compressed);
