/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the parts of the file store share. Not for plugins. */
#include <assert.h>

#include "base/message.h"
#include "common-file/filestore.h"

#define STORE_FILE_MODE 0640u
#define STORE_DIR_MODE 0755u

/* Why a link in place of a directory is ignored (tree-local-links.c). */
#define STORE_LINK_TEXT                                                                                            \
        MSG(SYMBOLIC_LINK_NOT_FOLLOWED,                                                                            \
            "symbolic link not followed: it must lead to a directory; the link and the directories above it must " \
            "belong to root, be on a local file system, and be writable by root only")

enum FileStorePreallocation {
        PREALLOCATION_OFF = 0,
        PREALLOCATION_METADATA,
        PREALLOCATION_FALLOC,
        PREALLOCATION_FULL,
};

static inline int store_reach(FileStore *fs, unsigned planes, struct storaged_error *err)
{
        int r = fs->kind->reach(fs, planes, err);

        assert(r < 0 || fs->control);
        assert(r < 0 || fs->data || !(planes & FILESTORE_DATA));
        return r;
}

/* Ends a query: its open tree would keep the administrator from unmounting the storage. */
static inline void store_leavep(FileStore **fs)
{
        if ((*fs)->mount_id != 0)
                filestore_release_mount(*fs);
}

static inline int store_check_locks(FileStore *fs, struct storaged_error *err)
{
        return fs->kind->check_locks ? fs->kind->check_locks(fs, err) : 0;
}

/* The fault point TYPE.point. */
int store_fault(FileStore *fs, const char *point, struct storaged_error *err);
/* Call it just before the step that makes a change visible: -ESTALE if the storage's lock was lost. */
int store_may_commit(FileStore *fs, struct storaged_error *err);
/* The error of a failed file operation: `dir storage "local": cannot <action> /path/rel: <reason>`; returns r. */
int store_fail(FileStore *fs, struct storaged_error *err, int r, const char *action, const char *rel);
/* The same for a volume's own file; -ENOENT becomes "has no volume", unless the storage lacks a part. */
int store_fail_volume(FileStore *fs, struct storaged_error *err, int r, const char *action, STORAGED_VOL,
                      const char *rel);
/* qemu_img_run() on this storage. */
int store_qemu_img(FileStore *fs, const char *const *argv, const char *action, const char *rel,
                   struct storaged_error *err);

typedef struct StoreFile {
        FileStore *fs;
        const char *rel;
} StoreFile;

/* store_fail() as the `explain` of a struct storaged_disk whose `self` is a StoreFile. */
int store_explain(void *file, int code, bool is_write, uint64_t offset, struct storaged_error *err);
/* Absolute path in the data tree. -ENAMETOOLONG. */
int store_absolute(const FileStore *fs, const char *rel, char ret[static TREE_PATH_MAX], struct storaged_error *err);

/*
 * Temporaries are named `.storaged-<node>~<pid>-<start time>-<n>-<name>`, in the directory of the final file. So after
 * a crash the name alone tells whose they were, and whether that process still runs. No node name contains `~`.
 * Listings skip them.
 */
int store_tmp_init(FileStore *fs);
/* A new name for a temporary that will become `rel`. */
int store_tmp_name(FileStore *fs, const char *rel, char ret[static TREE_PATH_MAX], struct storaged_error *err);
bool store_is_tmp(const char *name);
/* Whether `name` is a temporary without a running process of this node; *ret_is_ours: it was made on this node. */
bool store_tmp_is_left(const FileStore *fs, const char *name, bool *ret_is_ours);

/* --- reach.c */

/* store_reach() for an operation on a volume. `ret` gets its path, which then leads to the same file on all nodes. */
int store_reach_volume(FileStore *fs, STORAGED_VOL, unsigned planes, char ret[static TREE_PATH_MAX],
                       struct storaged_error *err);
/* -ENOENT if `rel` leads to a file of another name. `kind` is "volume" or "snapshot", and `name` the name of that. */
int store_check_spelling(FileStore *fs, Tree *tree, const char *rel, const char *kind, const char *name,
                         struct storaged_error *err);

/* --- guest-user.c */

/* A finding if libvirt's QEMU could not open a new disk. It creates and removes an empty file. */
int store_check_guest_user(FileStore *fs, storaged_finding_fn fn, void *userdata);
/* Sets the trial's warning if that QEMU could not open `rel`, a file that root has just created. */
void store_try_guest_user(FileStore *fs, const char *rel, struct storaged_trial *ret);

/* --- leftovers.c */

/* Removes all such files of this node, and undoes unfinished chain snapshots. */
int store_remove_leftovers(FileStore *fs, struct storaged_error *err);
/* Calls fn for each file for which store_tmp_is_left() is true */
typedef int (*LeftoverFn)(void *userdata, const char *rel, bool is_ours);
int store_each_leftover(FileStore *fs, LeftoverFn fn, void *userdata);

/* Removes a temporary at the end of its scope, unless `tree` is NULL. */
typedef struct StoreTmp {
        Tree *tree;
        char rel[TREE_PATH_MAX];
} StoreTmp;

static inline void store_tmp_dropp(StoreTmp *tmp)
{
        /* if this fails, the next activation removes it */
        if (tmp->tree && tmp->tree->ops->unlink(tmp->tree, tmp->rel) == -EISDIR)
                (void) tree_remove_all(tmp->tree, tmp->rel, 64);
}

/* Removes marks that are older than a day: their checks were killed (move-state.c). */
void store_remove_old_marks(FileStore *fs);
/* Removes the file `rel` if its name is that of a partial file, and it was abandoned (partial.c). */
void store_expire_partial(FileStore *fs, const char *dir, const char *name);

/* --- replace.c */

/* Renames in the data tree, whether or not `to` exists or is open. 0 or -errno. */
int store_replace(FileStore *fs, const char *from, const char *to);
/* Gives `heir` the owner, mode and ACL of the image that it will replace. -EPERM: a writer would lose its access. */
int store_inherit_access(FileStore *fs, const char *rel, const char *heir, struct storaged_error *err);
/* Gives a leftover the name that an interrupted replacement has left empty. False if it is not needed for that. */
bool store_restore_leftover(FileStore *fs, const char *rel);
/* The same for the files beside `rel` whose names end in its name, whichever node has left them. */
void store_restore_image(FileStore *fs, const char *rel);
