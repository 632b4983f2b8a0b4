/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where a volume is and who uses it. QEMU and its tools lock single bytes of an open image (open-file-description
 * locks): 100 + n for each permission they use, 200 + n for each they don't share (n = 1: write). F_OFD_GETLK reads
 * these locks without taking one.
 */
#include "common-file/holders.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/try.h"
#include "common-file/chain-access.h"
#include "common-file/chain.h"
#include "common-file/layout.h"
#include "common-file/listing.h"
#include "common-file/store.h"

#define QEMU_LOCK_USED 100
#define QEMU_LOCK_UNSHARED 200
#define QEMU_LOCK_PERMISSIONS 8
#define QEMU_PERM_WRITE 1

static int is_locked(int fd, off_t start, off_t n)
{
        struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = start, .l_len = n };

        if (fcntl(fd, F_OFD_GETLK, &lock) < 0)
                return errno == EINVAL || errno == ENOLCK ? 0 : -errno; /* a file system without locks */
        return lock.l_type != F_UNLCK;
}

int holders_query(FileStore *fs, const char *rel)
{
        AUTO(closep) int fd = tree_local_openat(fs->data, rel, O_RDONLY | O_NONBLOCK, 0);
        int r;

        if (fd < 0)
                return fd;
        r = is_locked(fd, QEMU_LOCK_UNSHARED + QEMU_PERM_WRITE, 1);
        if (r != 0)
                return r < 0 ? r : HOLDER_WRITER;
        r = is_locked(fd, QEMU_LOCK_USED, QEMU_LOCK_PERMISSIONS);
        return r <= 0 ? r : HOLDER_READER;
}

int holders_refuse_busy(FileStore *fs, STORAGED_VOL, const char *rel, struct storaged_error *err)
{
        int r = store_check_locks(fs, err);

        if (r < 0)
                return r;
        r = fs->data ? holders_query(fs, rel) : 0;
        if (r == HOLDER_WRITER || r == HOLDER_READER)
                return error_set(
                        err, -EBUSY,
                        MSG(IN_USE_QEMU_PROCESS_NODE,
                            "volume \"%s\" is in use by a QEMU process on this node or another; stop the guest first"),
                        vol->volname);
        if (r == -EACCES || r == -EPERM) /* removing and renaming need no rights on the file */
                return error_set(err, r,
                                 MSG(MAY_IN_USE_LOCKS_CANNOT_READ,
                                     "volume \"%s\" may be in use, as its locks can't be read: %s"),
                                 vol->volname, LISTING_READ_REMEDY);
        return 0; /* on other errors let the operation fail by itself */
}

/* As rows.c lists it. */
static bool is_library_link(FileStore *fs, STORAGED_VOL, const char *rel)
{
        TreeAttr target;

        return layout_may_be_link(vol) && tree_local_stat_target(fs->data, rel, &target) == 0 &&
               target.type == TREE_FILE;
}

int filestore_holders(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, struct storaged_error *err)
{
        FileStore *fs = self;
        char rel[TREE_PATH_MAX];
        int r = store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err);

        if (r >= 0)
                r = store_check_locks(fs, err);
        if (r < 0)
                return r;
        r = holders_query(fs, rel);
        if (r == -ELOOP && is_library_link(fs, vol, rel))
                return 0; /* nothing changes the file behind it */
        if (r < 0)
                return store_fail_volume(fs, err, r, "find the users of", vol, rel);
        if (r == HOLDER_NONE)
                return 0;
        return fn(userdata, &(struct storaged_holder) {
                                    .size = sizeof(struct storaged_holder),
                                    .what = "QEMU (image lock)",
                                    .is_exclusive = r == HOLDER_WRITER,
                            });
}

int filestore_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, struct storaged_error *err)
{
        FileStore *fs = self;
        char rel[TREE_PATH_MAX], path[TREE_PATH_MAX];
        int r;

        if (snap && strcmp(vol->format, "qcow2") != 0)
                return error_set_param(
                        err, -EOPNOTSUPP, "snapshot",
                        "volume \"%s\": " MSG(ONLY_QCOW2_IMAGES_SNAPSHOTS, "only qcow2 images have snapshots"),
                        vol->volname);
        r = layout_path(fs, vol, rel, err);
        if (r < 0)
                return r;
        /* an internal snapshot is part of the image; in a chain each has its own file */
        if (snap && fs->has_chain)
                r = chain_path(fs, vol, snap, rel, err);
        if (r == 0)
                r = store_absolute(fs, rel, path, err);
        if (r < 0)
                return r;
        if (strlen(path) >= ret_size)
                return error_set(err, -ENAMETOOLONG,
                                 MSG(PATH_OF_VOLUME_TOO_LONG, "the path of volume \"%s\" is too long"), vol->volname);
        memcpy(ret, path, strlen(path) + 1);
        return 0;
}

/* A file needs no activation: only look it up afresh. The core's lease makes it exclusive. */
int filestore_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, struct storaged_error *err)
{
        FileStore *fs = self;
        char rel[TREE_PATH_MAX];
        TreeAttr attr;
        int r = store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err);

        if (r == 0 && snap && fs->has_chain)
                r = chain_reach(fs, vol, snap, rel, err) ?: chain_need_content(fs, vol, snap, err);
        if (r < 0)
                return r;
        if (!snap && layout_is_image(vol) && mode == STORAGED_ACTIVATION_EXCLUSIVE)
                store_restore_image(fs, rel);
        r = fs->data->ops->stat(fs->data, rel, &attr);
        if (r == 0 && attr.type == TREE_LINK && !is_library_link(fs, vol, rel))
                r = -ELOOP;
        if (r < 0)
                return snap ? store_fail(fs, err, r, "activate", rel)
                            : store_fail_volume(fs, err, r, "activate", vol, rel);
        if (!fs->has_chain || !layout_is_image(vol) || mode != STORAGED_ACTIVATION_EXCLUSIVE)
                return 0;
        TRY(chain_reconcile_rename(fs, vol, err));
        chain_protect_snapshots(fs, vol);
        return 0;
}
