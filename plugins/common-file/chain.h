/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Snapshots as a chain of files: snap-<name>-<file> is the state at the snapshot, the image is an overlay on it. */
#include "common-file/filestore.h"
#include "common/chain-step.h"
#include "wire/image/image.h"

typedef struct ChainLink {
        char file[TREE_NAME_MAX]; /* snap-… */
        char snap[TREE_NAME_MAX]; /* its snapshot's name */
        uint64_t bytes;           /* virtual size */
        int64_t ctime_ns;
} ChainLink;

typedef struct Chain {
        uint64_t bytes;   /* of the image itself */
        ChainLink *links; /* newest first */
        size_t n;
        uint32_t n_internal;  /* snapshots inside the image */
        uint64_t used_bytes;  /* by the files of the snapshots */
        bool has_inner;       /* one of those files has snapshots inside it */
        bool is_encrypted;    /* the image, or one of those files */
        bool has_data_file;   /* likewise */
        bool has_bitmaps;     /* the image itself */
        bool has_old_bitmaps; /* one of those files */
        bool is_broken;       /* a file of the chain is missing or unreadable */
} Chain;

void chain_deinit(Chain *c);
/* Reads the headers from the image down to the oldest snapshot. -ENOENT: no image. */
int chain_read(FileStore *fs, STORAGED_VOL, Chain *ret, struct storaged_error *err);
int chain_read_from(FileStore *fs, Tree *tree, STORAGED_VOL, Chain *ret, struct storaged_error *err);
int chain_refuse_broken(STORAGED_VOL, const Chain *c, struct storaged_error *err);
/* The name in snap-<name>-<file>; false: not a snapshot of that file. */
bool chain_snap_name(STORAGED_VOL, const char *file, char ret[static TREE_NAME_MAX]);
/* The backing file in a header. A commit by QEMU leaves the absolute path of a snapshot there; this drops the
 * directory. */
const char *chain_backing(const FileStore *fs, uint32_t vmid, const ImageInfo *info);
/* Computes the path of a snapshot's file. */
int chain_path(FileStore *fs, STORAGED_VOL, const char *snap, char ret[static TREE_PATH_MAX],
               struct storaged_error *err);
/* The same for a file that is going to be used: -ENOENT if the path leads to that of another snapshot. */
int chain_reach(FileStore *fs, STORAGED_VOL, const char *snap, char ret[static TREE_PATH_MAX],
                struct storaged_error *err);

/* Whether its deletion has begun. The oldest snapshot then has newer data, so chain_need_content() gives -EBUSY. */
bool chain_is_deleting(FileStore *fs, STORAGED_VOL, const char *snap);
int chain_need_content(FileStore *fs, STORAGED_VOL, const char *snap, struct storaged_error *err);
void chain_forget_deleting(FileStore *fs, STORAGED_VOL, const char *snap);

int chain_snapshot(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, struct storaged_error *err);
int chain_rollback(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, bool is_dry_run,
                   struct storaged_error *err);
/* If the leftover `intent_rel` marks a snapshot file for deletion, removes that file unless another depends on it. */
void chain_finish_deletion(FileStore *fs, const char *intent_rel);
int chain_delete(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, bool is_dry_run,
                 struct storaged_error *err);
/* Removes the file of a snapshot whose data has been merged; refuses if another file depends on it. */
int chain_remove_orphan(FileStore *fs, STORAGED_VOL, const char *snap, struct storaged_error *err);

/* --- chain-live.c */
/* Finishes the renaming of a snapshot if QEMU did not. Needs both trees; no other node may use the volume. */
int chain_reconcile_rename(FileStore *fs, STORAGED_VOL, struct storaged_error *err);
/* For a volume that is being removed. */
void chain_forget_rename(FileStore *fs, STORAGED_VOL);
