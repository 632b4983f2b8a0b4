/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Chooses how an incremental backup saves a disk. Pure. */
#include "wire/backup-manifest.h"

#define CHAIN_LENGTH_OF_NEW_JOB 30
#define COMPARE_EVERY_DEFAULT 7
#define COMPARE_EVERY_MAX 1000

/* The descriptions of the options. */
#define CHAIN_TEXT "The most backups that build on each other, each with only its changes. With 1, each stands alone."
#define COMPARE_EVERY_TEXT \
        "With chain: at least every n-th backup reads the whole disk. With 1, QEMU records no changes. Default: 7."
#define COMPRESS_TEXT "Compress the disks with zstd."

/* The options of `guest backup` and of jobs that concern the files. */
typedef struct ChainOptions {
        int64_t length;        /* the most layers in a chain. With 1, each file stands alone, and is no layer */
        int64_t compare_every; /* at least every n-th backup reads the whole disk. With 1, no bitmap is used */
        bool is_compressed;
} ChainOptions;

#define CHAIN_OPTIONS_DEFAULT { .length = 1, .compare_every = COMPARE_EVERY_DEFAULT }

typedef struct MethodFacts {
        const ManifestDisk *parent; /* the same disk in the backup to build on, or NULL */
        bool is_chain_damaged;
        bool is_encrypted;
        enum backup_reason bitmap; /* REASON_RECORDED if the parent's bitmap can be read, or else why not */
} MethodFacts;

/* Returns the reason, which also gives the method. The worker may still fall back to a safer one. */
enum backup_reason method_choose(const ChainOptions *options, const MethodFacts *facts);
