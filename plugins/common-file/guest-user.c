/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests whether libvirt's QEMU could open a new disk. At each guest start, libvirt changes the disk's owner to QEMU's
 * user, which fails if the server squashes root. But the server may map root and QEMU's user to the same account, so
 * only a real attempt gives the answer.
 */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/str.h"
#include "common-file/store.h"
#include "common-tree/tree-local.h"
#include "common/text.h"
#include "wire/trial.h"

#define CONF_MAX (1u << 20)
#define TRIAL_MS 10000

const struct passwd *filestore_find_guest_user(const char *root)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        char name[64] = "libvirt-qemu";
        const struct passwd *user;

        path = xasprintf("%s/etc/libvirt/qemu.conf", root);
        if (text_read(path, CONF_MAX, &text) < 0 || !text)
                return NULL;
        for (char *rest = text; rest;)
                if (sscanf(strsep(&rest, "\n"), " user = \"%63[^\"]", name) == 1)
                        break;
        user = getpwnam(name);
        if (!user && strchr("+0123456789", name[0]))
                return getpwuid((uid_t) strtoul(name, NULL, 10));
        return user;
}

/*
 * Returns true if `user` may not write to `path`. A temporary test mount is detached and has no path, so its open
 * directory `dir` is passed to the checking process as standard input.
 */
static bool is_denied(const FileStore *fs, const struct passwd *user, int dir, const char *path)
{
        char gid[16];
        const char *argv[] = { "setpriv",       "--reuid", user->pw_name, "--regid", gid,
                               "--init-groups", "test",    "-w",          path,      NULL };
        const struct storaged_proc proc = {
                .size = sizeof(proc), .argv = argv, .stdin_fd = dir, .stdout_fd = -1, .deadline_ms = TRIAL_MS
        };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        (void) snprintf(gid, sizeof(gid), "%u", user->pw_gid);
        r = fs->host->proc_run(fs->host->handle, &proc, &result, &why);
        free(result.out);
        return r >= 0 && result.status == 1;
}

/*
 * Returns true if `user` could not write to a new disk. Returns false if no file can be created at all, as other
 * findings cover that case.
 */
static bool locks_out(FileStore *fs, const struct passwd *user)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(store_tmp_dropp) StoreTmp tmp = { 0 };
        AUTO(closep) int dir = -EBADF, fd = -EBADF;
        char path[TREE_PATH_MAX];

        if (store_reach(fs, FILESTORE_CONTROL | FILESTORE_DATA, &why) < 0)
                return false;
        dir = tree_local_openat(fs->data, filestore_get_disk_dir(fs), O_PATH | O_DIRECTORY, 0);
        if (dir < 0 || tree_local_is_local_fs(dir))
                return false;
        /*
         * Don't name the test file like storaged's temporary files, because the other nodes would report such a file.
         */
        (void) snprintf(tmp.rel, sizeof(tmp.rel), "%s/.trial-of-%s", filestore_get_disk_dir(fs), fs->host->node);
        (void) fs->data->ops->unlink(fs->data, tmp.rel); /* a crash may have left the file */
        fd = tree_local_openat(fs->data, tmp.rel, O_WRONLY | O_CREAT | O_EXCL, STORE_FILE_MODE);
        if (fd < 0)
                return false;
        tmp.tree = fs->data;
        return fchown(fd, user->pw_uid, user->pw_gid) < 0 && store_absolute(fs, tmp.rel, path, &why) >= 0 &&
               is_denied(fs, user, -1, path);
}

int store_check_guest_user(FileStore *fs, storaged_finding_fn fn, void *userdata)
{
        const struct passwd *user =
                fs->contents & STORAGED_CONTENT_IMAGES ? filestore_find_guest_user(fs->host->root) : NULL;
        char summary[256], action[128];

        if (!user || user->pw_uid == 0 || !locks_out(fs, user))
                return 0;
        (void) snprintf(summary, sizeof(summary),
                        "QEMU's user %.64s can't open new disks and clones, and root may not give them to it",
                        user->pw_name);
        (void) snprintf(action, sizeof(action), "export it with no_root_squash, or with anonuid=%u,anongid=%u",
                        user->pw_uid, user->pw_gid);
        return fn(userdata, &(struct storaged_finding) { .size = sizeof(struct storaged_finding),
                                                         .code = "QEMU_USER_DENIED",
                                                         .severity = "warning",
                                                         .summary = summary,
                                                         .action = action });
}

/*
 * Warns if QEMU's user can't write to the file `rel`. The file's own permissions matter, because a disk that moves to
 * the storage keeps its owner and mode if possible, and that mode may let the group write.
 */
void store_try_guest_user(FileStore *fs, const char *rel, struct storaged_trial *ret)
{
        const struct passwd *user =
                fs->contents & STORAGED_CONTENT_IMAGES ? filestore_find_guest_user(fs->host->root) : NULL;
        AUTO(closep) int dir = -EBADF, fd = -EBADF;
        char path[TREE_PATH_MAX];

        if (!user || user->pw_uid == 0)
                return;
        dir = tree_local_openat(fs->data, "", O_PATH | O_DIRECTORY, 0);
        fd = tree_local_openat(fs->data, rel, O_WRONLY, 0);
        if (dir < 0 || fd < 0)
                return;
        if (fchown(fd, user->pw_uid, user->pw_gid) < 0)
                (void) fchmod(fd, 0660);
        (void) snprintf(path, sizeof(path), "/proc/self/fd/0/%s", rel);
        if (is_denied(fs, user, dir, path))
                (void) snprintf(
                        ret->warning, sizeof(ret->warning),
                        TRIAL_QEMU_DENIED
                        ": check the mode of its directory, and export a share with no_root_squash or anonuid=%u",
                        user->pw_uid);
}
