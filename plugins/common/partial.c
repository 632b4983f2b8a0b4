/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that arrive in several steps: resumable uploads and downloads. They are named .partial-KEY, in the directory of
 * the final file. Unlike temporaries they outlive their process; they are removed a day after their last change.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>

#include "base/str.h"
#include "common/import.h"
#include "common/layout.h"
#include "common/store.h"

#define PREFIX ".partial-"
#define KEY_LENGTH 40
#define LIFE_S (24 * 60 * 60)

void store_expire_partial(FileStore *fs, const char *name, const char *rel)
{
        const char *key = str_skip(name, PREFIX);
        TreeAttr attr;

        if (key && strspn(key, "0123456789abcdef") == KEY_LENGTH && !key[KEY_LENGTH] &&
            fs->control->ops->stat(fs->control, rel, &attr) == 0 && time(NULL) - attr.mtime_ns / 1000000000 > LIFE_S)
                (void) fs->control->ops->unlink(fs->control, rel); /* the next activation tries again */
}

static int open_file(FileStore *fs, const char *rel, int flags, int *ret, struct storaged_error *err)
{
        AUTO(closep) int fd = tree_local_openat(fs->data, rel, flags | O_NONBLOCK, flags & O_CREAT ? 0644 : 0);
        struct stat st;

        if (fd == -ENOENT && !(flags & O_CREAT))
                return 0;
        if (fd < 0)
                return store_fail(fs, err, fd, "open", rel);
        /* A second name is left where publishing links and unlinks, and was interrupted: that file is a volume. */
        if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || (flags != O_RDONLY && st.st_nlink > 1))
                return store_fail(fs, err, -EINVAL, "open", rel);
        *ret = TAKE_FD(fd);
        return 0;
}

static int publish(FileStore *fs, const struct storaged_partial_spec *spec, STORAGED_VOL, const char *partial,
                   const char *rel, struct storaged_error *err)
{
        int r = admit_file(fs, vol, rel, partial, err);

        if (r < 0)
                return r;
        r = fs->data->ops->rename(fs->data, partial, rel, spec->step == STORAGED_PARTIAL_REPLACE ? 0 : TREE_NO_REPLACE);
        return r < 0 ? store_fail(fs, err, r, "create", rel) : 0;
}

int filestore_partial(void *self, const struct storaged_partial_spec *spec, int *ret_fd,
                      char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        FileStore *fs = self;
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(freep) char *partial = NULL;
        char rel[TREE_PATH_MAX];
        int r = upload_name_volume(fs, spec->content, spec->filename, &vol, err);

        if (r == 0)
                r = store_reach(fs, FILESTORE_CONTROL | FILESTORE_DATA, err);
        if (r == 0)
                r = layout_path(fs, &vol, rel, err);
        if (r == 0)
                r = str_printf(&partial, "%s/" PREFIX "%s", layout_dir(fs, spec->content), spec->key);
        if (r < 0)
                return r;
        memcpy(ret_volname, vol.volname, strlen(vol.volname) + 1);
        switch (spec->step) {
        case STORAGED_PARTIAL_OPEN:
                return open_file(fs, partial, O_RDWR, ret_fd, err);
        case STORAGED_PARTIAL_CREATE:
                r = tree_mkdir_p(fs->data, layout_dir(fs, spec->content), STORE_DIR_MODE);
                if (r < 0)
                        return store_fail(fs, err, r, "create the directory", layout_dir(fs, spec->content));
                return open_file(fs, partial, O_RDWR | O_CREAT, ret_fd, err);
        case STORAGED_PARTIAL_OPEN_VOLUME:
                return open_file(fs, rel, O_RDONLY, ret_fd, err);
        case STORAGED_PARTIAL_PUBLISH:
        case STORAGED_PARTIAL_REPLACE:
                return publish(fs, spec, &vol, partial, rel, err);
        case STORAGED_PARTIAL_DISCARD:
                r = fs->data->ops->unlink(fs->data, partial);
                return r < 0 && r != -ENOENT ? store_fail(fs, err, r, "remove", partial) : 0;
        default:
                return -EOPNOTSUPP;
        }
}
