/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces a file by another. On SMB, a rename onto an open file fails and deletes that file, so the old file is first
 * moved to a temporary name. That name includes a hash that identifies the new file. If the node dies between the two
 * renames, no file has the final name. Recovery then finishes the replacement instead of undoing it, because a running
 * guest may already have written to the new file.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/str.h"
#include "base/try.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"

#define ASIDE "old-" /* names a file that was moved aside; a hash and a number follow */
#define ACL_NAME "system.posix_acl_access"
#define ACL_MAX 8192

static int dir_length(const char *rel)
{
        return (int) (basename(rel) - rel);
}

static unsigned hash_name(const char *name)
{
        unsigned hash = 2166136261u;

        while (*name)
                hash = (hash ^ (unsigned char) *name++) * 16777619u;
        return hash | 1;
}

int store_replace(FileStore *fs, const char *from, const char *to)
{
        Tree *t = fs->data;
        char aside[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        if (!fs->kind->loses_open_targets)
                return t->ops->rename(t, from, to, 0);
        r = t->ops->rename(t, from, to, TREE_NO_REPLACE);
        if (r != -EEXIST)
                return r;
        if (t->ops->stat(t, to, &attr) == 0 && attr.type == TREE_DIR)
                return -EISDIR;
        if (snprintf(aside, sizeof(aside), "%.*s%s" ASIDE "%x-%x-%s", dir_length(to), to, fs->tmp_prefix,
                     hash_name(basename(from)), arc4random(), basename(to)) >= TREE_PATH_MAX)
                return -ENAMETOOLONG;
        TRY(t->ops->rename(t, to, aside, TREE_NO_REPLACE));
        r = store_fault(fs, "replace.aside", NULL);
        if (r == 0)
                r = t->ops->rename(t, from, to, TREE_NO_REPLACE);
        /* Restore or remove the old file. If this fails, the file remains as a leftover. */
        (void) (r < 0 ? t->ops->rename(t, aside, to, TREE_NO_REPLACE) : t->ops->unlink(t, aside));
        return r;
}

/*
 * Returns true if the users who could write to the old file can write to the new file. The owner is assumed to be in
 * the file's group.
 */
static bool keeps_writers(const struct stat *old, const struct stat *new)
{
        if (new->st_mode & S_IWOTH)
                return true;
        if ((old->st_mode & new->st_mode &S_IWGRP) && new->st_gid == old->st_gid)
                return true;
        return new->st_uid == old->st_uid || (old->st_uid == 0 && !(old->st_mode & S_IWGRP));
}

int store_inherit_access(FileStore *fs, const char *rel, const char *replacement, struct storaged_error *err)
{
        AUTO(closep) int from = tree_local_openat(fs->data, rel, O_PATH, 0);
        AUTO(closep) int to = -EBADF;
        char path[32], acl[ACL_MAX];
        struct stat old, new;
        ssize_t n;

        if (from < 0)
                return store_fail(fs, err, from, "set the mode of", rel);
        to = tree_local_openat(fs->data, replacement, O_RDONLY | O_NONBLOCK, 0);
        if (to < 0)
                return store_fail(fs, err, to, "set the mode of", rel);
        if (fstat(from, &old) < 0)
                return store_fail(fs, err, -errno, "set the mode of", rel);
        if (fchmod(to, (old.st_mode & DEFFILEMODE) | S_IWUSR) < 0 && !tree_forbids_chmod(-errno))
                return store_fail(fs, err, -errno, "set the mode of", rel);
        (void) snprintf(path, sizeof(path), "/proc/self/fd/%d", from);
        n = getxattr(path, ACL_NAME, acl, sizeof(acl));
        if (n > 0 && fsetxattr(to, ACL_NAME, acl, (size_t) n, 0) < 0)
                return store_fail(fs, err, -errno, "set the mode of", rel);
        /* Some shares accept a change of owner and ignore it, so read the owner back. */
        if ((fchown(to, old.st_uid, old.st_gid) < 0 && errno == EDQUOT) || fstat(to, &new) < 0)
                return store_fail(fs, err, -errno, "set the mode of", rel);
        if (keeps_writers(&old, &new))
                return 0;
        return error_set(err, -EPERM,
                         MSG(LOSE_OWNER_GUEST_CANNOT_START,
                             "%s/%s would lose its owner %u, so its guest could not start: "
                             "export it with no_root_squash, or with that user as anonuid"),
                         fs->path, rel, old.st_uid);
}

/* Returns the final name of a temporary file, or "" for other files. *ret_hash is 0 unless the file was moved aside. */
static const char *get_final_name(const char *name, unsigned *ret_hash)
{
        const char *rest = store_is_tmp(name) ? strchr(name, '~') : NULL;
        int n = 0;

        *ret_hash = 0;
        (void) sscanf(rest ?: "", "~%*u-%*u-" ASIDE "%x-%*x-%n", ret_hash, &n);
        (void) sscanf(rest ?: "", "~%*u-%*u-%*u-%n", &n);
        return n > 0 ? rest + n : "";
}

/*
 * Returns true if `rel` is the overlay of an interrupted snapshot, which has renamed the image `name` but has not put
 * the overlay in its place.
 */
static bool is_overlay_for(FileStore *fs, const char *rel, const char *name)
{
        char below[2 * TREE_PATH_MAX];
        ImageInfo info;
        TreeAttr attr;

        if (image_read(fs->control, rel, STORAGED_FORMAT_QCOW2, &info) < 0)
                return false;
        if (!layout_is_snapshot_file(info.backing) || layout_is_snapshot_file(name) ||
            !str_ends_with(info.backing, name))
                return false;
        (void) snprintf(below, sizeof(below), "%.*s%.255s", dir_length(rel), rel, info.backing);
        return fs->control->ops->stat(fs->control, below, &attr) == 0;
}

static int list_beside(FileStore *fs, const char *rel, int (*fn)(void *, const char *, const TreeAttr *),
                       void *userdata)
{
        char dir[TREE_PATH_MAX];

        (void) snprintf(dir, sizeof(dir), "%.*s", dir_length(rel) - 1, rel);
        return fs->control->ops->list(fs->control, dir, TREE_NAMES_ONLY, fn, userdata);
}

typedef struct Source {
        unsigned hash;
        char rel[TREE_PATH_MAX];
} Source;

static int take_source(void *userdata, const char *name, const TreeAttr *attr)
{
        Source *s = userdata;
        size_t n = (size_t) dir_length(s->rel);

        (void) attr;
        return hash_name(name) == s->hash && snprintf(s->rel + n, sizeof(s->rel) - n, "%s", name) > 0;
}

/*
 * Finishes an interrupted replacement. If the new file was temporary and is gone, nobody has used it, so the old file
 * is restored.
 */
bool store_restore_leftover(FileStore *fs, const char *rel)
{
        Source source;
        const char *name = get_final_name(basename(rel), &source.hash);
        char to[TREE_PATH_MAX];
        int r;

        if (!fs->kind->loses_open_targets || !*name)
                return false;
        if (!source.hash && !is_overlay_for(fs, rel, name))
                return false;
        (void) snprintf(to, sizeof(to), "%.*s%s", dir_length(rel), rel, name);
        (void) snprintf(source.rel, sizeof(source.rel), "%s", rel);
        r = source.hash ? list_beside(fs, rel, take_source, &source) : 0;
        if (r >= 0)
                r = fs->control->ops->rename(fs->control, source.rel, to, TREE_NO_REPLACE);
        if (r == 0)
                (void) fs->control->ops->unlink(fs->control, rel);
        if (r != -EEXIST)
                fs->host->log(fs->host->handle, STORAGED_LOG_WARNING,
                              "storage %s: restore %s after an interrupted operation: %s", fs->storage, to,
                              r < 0 ? strerror(-r) : "done");
        return r != -EEXIST;
}

typedef struct Search {
        FileStore *fs;
        const char *rel;
} Search;

static int restore_entry(void *userdata, const char *name, const TreeAttr *attr)
{
        const Search *s = userdata;
        char rel[TREE_PATH_MAX];
        unsigned hash;

        (void) attr;
        (void) snprintf(rel, sizeof(rel), "%.*s%s", dir_length(s->rel), s->rel, name);
        if (str_ends_with(get_final_name(name, &hash), basename(s->rel))) /* also matches the image's snapshots */
                (void) store_restore_leftover(s->fs, rel);
        return 0;
}

void store_restore_image(FileStore *fs, const char *rel)
{
        if (fs->kind->loses_open_targets && fs->has_chain)
                (void) list_beside(fs, rel, restore_entry, &(Search) { fs, rel });
}
