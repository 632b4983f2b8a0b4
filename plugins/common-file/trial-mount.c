/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mounts a storage temporarily to test it. The mount stays on RUN_DIR/trial-PID only until its directory is opened, and
 * is then detached. If a worker is killed in between, the next test removes the leftover mount.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common-file/filestore.h"
#include "common-file/mountpoint.h"

#define PREFIX "trial-"

static int remove_place(const char *path, STORAGED_ERR)
{
        int r = mount_detach(path, err);

        (void) rmdir(path);
        return r;
}

static bool is_process_gone(pid_t pid)
{
        return kill(pid, 0) < 0 && errno == ESRCH;
}

static void remove_leftovers(const char *run_dir)
{
        DIR *dir = opendir(run_dir);

        if (!dir)
                return;
        for (const struct dirent *e; (e = readdir(dir));) {
                const char *number = str_skip(e->d_name, PREFIX);
                pid_t pid = number ? (pid_t) strtol(number, NULL, 10) : 0;
                AUTO(freep) char *path = NULL;

                if (pid > 0 && (pid == getpid() || is_process_gone(pid))) {
                        path = xasprintf("%s/%s", run_dir, e->d_name);
                        (void) remove_place(path, NULL);
                }
        }
        (void) closedir(dir);
}

bool filestore_is_trial_path(const struct storaged_host *host, const char *path)
{
        return str_skip(str_skip(path, host->run_dir) ?: "", "/" PREFIX);
}

int filestore_open_trial_mount(FileStore *fs, int (*mount)(FileStore *fs, const char *path, STORAGED_ERR), STORAGED_ERR)
{
        AUTO(freep) char *path = NULL;
        AUTO(closep) int root = -EBADF;
        int r;

        remove_leftovers(fs->host->run_dir);
        path = xasprintf("%s/" PREFIX "%d", fs->host->run_dir, (int) getpid());
        if (mkdir(path, 0700) < 0)
                return error_set(err, -errno,
                                 PUBLIC_MSG(DIRECTORY_NOT_CREATED, "cannot create the directory %s: %s", path, reason),
                                 path, strerror(errno));
        r = mount(fs, path, err);
        if (r >= 0 && (root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC)) < 0)
                r = error_set(err, -errno, MSG(CANNOT_OPEN_ROOT_MOUNT, "cannot open the root of the mount: %s"),
                              strerror(errno));
        if (r < 0) {
                (void) remove_place(path, NULL);
                return r;
        }
        TRY(remove_place(path, err));
        return TAKE_FD(root);
}

int filestore_mount_for_trial(FileStore *fs, int (*mount)(FileStore *fs, const char *path, STORAGED_ERR), STORAGED_ERR)
{
        AUTO(closep) int root = filestore_open_trial_mount(fs, mount, err);
        char path[32];
        int r;

        if (root < 0)
                return root;
        (void) snprintf(path, sizeof(path), "/proc/self/fd/%d", root);
        r = tree_local_new(path, &fs->data);
        return r < 0 ? error_set(err, r, MSG(CANNOT_OPEN_ROOT_MOUNT, "cannot open the root of the mount: %s"),
                                 strerror(-r))
                     : 0;
}
