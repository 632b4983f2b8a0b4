/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's process is identified by its PID and start time, so a restarted guard is not misled by a reused PID. */
#include "helpers/guard/guests.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/pidfd.h>

#include "base/fs.h"
#include "base/try.h"

#define START_TIME_FIELD 22
#define SMALL_FILE_MAX 16384

static int read_start_time(int pid, uint64_t *ret)
{
        AUTO(freep) char *text = NULL;
        char path[32];
        const char *at;
        int r;

        (void) snprintf(path, sizeof(path), "/proc/%d/stat", pid);
        r = fs_read_file(path, SMALL_FILE_MAX, &text, NULL);
        if (r < 0)
                return r == -ENOENT ? -ESRCH : r;
        at = strrchr(text, ')'); /* the last ')' ends the process name, which may contain any character */
        for (int field = 2; at && field < START_TIME_FIELD; field++)
                at = strchr(at + 1, ' ');
        if (!at)
                return -EBADMSG;
        *ret = strtoull(at, NULL, 10);
        return 0;
}

/* Returns a pidfd for the guest's process, or -ESRCH if the process has ended. */
static int open_process(const GuardGuest *g)
{
        AUTO(closep) int fd = g->pid > 0 ? pidfd_open(g->pid, 0) : -EBADF;
        uint64_t started = 0;

        if (fd < 0) /* EINVAL and ENOENT mean that a thread has reused the id */
                return g->pid <= 0 || errno == EINVAL || errno == ENOENT ? -ESRCH : -errno;
        TRY(read_start_time(g->pid, &started));
        if (started != g->started || poll(&(struct pollfd) { .fd = fd, .events = POLLIN }, 1, 0) > 0)
                return -ESRCH;
        return TAKE_FD(fd);
}

/*
 * Sends SIGSTOP to each thread, so that none returns from the kernel. A SIGSTOP for the whole process goes to one
 * thread, which then stops the others. If that thread waited for a dead storage, the virtual CPUs would keep running.
 */
static int stop_threads(int pid)
{
        char path[32];
        int r = 0;
        DIR *dir;

        (void) snprintf(path, sizeof(path), "/proc/%d/task", pid);
        dir = opendir(path);
        if (!dir)
                return errno == ENOENT ? 0 : -errno;
        for (const struct dirent *e; (e = readdir(dir));) {
                pid_t thread = (pid_t) strtol(e->d_name, NULL, 10);

                if (thread > 0 && tgkill(pid, thread, SIGSTOP) < 0 && errno != ESRCH)
                        r = -errno;
        }
        (void) closedir(dir);
        return r;
}

static int signal_process(const GuardGuest *g, int signal)
{
        AUTO(closep) int fd = open_process(g);

        if (fd < 0)
                return fd == -ESRCH ? 0 : fd;
        if (pidfd_send_signal(fd, signal, NULL, 0) < 0)
                return errno == ESRCH ? 0 : -errno;
        return signal == SIGSTOP ? stop_threads(g->pid) : 0;
}

static const char *get_cgroup_root(void)
{
        return access("/sys/fs/cgroup/unified", F_OK) == 0 ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup";
}

static const char *get_cgroup_file(const GuardGuest *g, const char *name, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX, "%s%s/%s", get_cgroup_root(), g->cgroup, name);
        return ret;
}

/* Writes to a file of the guest's control group. Returns 1, or 0 if the group does not exist. */
static int write_cgroup(const GuardGuest *g, const char *name, const char *digit)
{
        char path[PATH_MAX];
        AUTO(closep) int fd = g->cgroup ? open(get_cgroup_file(g, name, path), O_WRONLY | O_CLOEXEC) : -EBADF;

        if (fd >= 0 && write(fd, digit, 1) == 1)
                return 1;
        return !g->cgroup || errno == ENOENT || errno == ENODEV ? 0 : -errno;
}

static bool is_our_cgroup(const char *cgroup)
{
        AUTO(freep) char *text = NULL;
        const char *ours =
                fs_read_file("/proc/self/cgroup", SMALL_FILE_MAX, &text, NULL) < 0 ? NULL : strstr(text, "0::/");
        const char *rest = ours ? str_skip(ours + strlen("0::"), cgroup) : NULL;

        return rest && (*rest == '/' || *rest == '\n');
}

static int check_cgroup(const GuardGuest *g, struct storaged_error *err)
{
        const char *name = g->cgroup;
        const bool is_plain_path = name[0] == '/' && !str_ends_with(name, "/") && !strstr(name, "/.");
        char path[PATH_MAX];

        if (!is_plain_path || strlen(name) > PATH_MAX / 2)
                return error_set(err, -EINVAL, "'%s' has no control group of its own: found '%.200s'", g->id, name);
        if (is_our_cgroup(name))
                return error_set(err, -EINVAL, "'%s' shares the control group %.200s with storaged-guard", g->id, name);
        /* Check that cgroup2 is mounted. Otherwise a running guest's group would seem to have ended. */
        (void) snprintf(path, sizeof(path), "%s/cgroup.controllers", get_cgroup_root());
        if (access(path, F_OK) < 0)
                return error_set(err, -EOPNOTSUPP, "can't freeze '%s': mount cgroup2 at /sys/fs/cgroup", g->id);
        return 0;
}

int guest_identify(GuardGuest *g, struct storaged_error *err)
{
        int r;

        if (g->cgroup && !g->cgroup[0])
                free(TAKE(g->cgroup));
        if (g->pid < 0 || g->pid == 1 || g->pid == getpid())
                return error_set(err, -EINVAL, "process %d can't be the guest '%s'", g->pid, g->id);
        r = g->pid > 0 ? read_start_time(g->pid, &g->started) : 0;
        if (r < 0)
                return error_set(err, r, "can't find process %d of '%s': %s", g->pid, g->id, strerror(-r));
        return g->cgroup ? check_cgroup(g, err) : 0;
}

bool guest_has_process(const GuardGuest *g)
{
        AUTO(closep) int fd = open_process(g);

        return fd != -ESRCH;
}

bool guest_runs(const GuardGuest *g)
{
        AUTO(freep) char *text = NULL;
        char path[PATH_MAX];
        int r = g->cgroup ? fs_read_file(get_cgroup_file(g, "cgroup.events", path), SMALL_FILE_MAX, &text, NULL)
                          : -ENOENT;

        return (r < 0 ? r != -ENOENT : !strstr(text, "populated 0")) || guest_has_process(g);
}

/*
 * Freezes a guest. Its control group counts as frozen without waiting, because a task that is blocked in I/O freezes
 * before it leaves the kernel.
 */
int guest_freeze(const GuardGuest *g)
{
        int group = write_cgroup(g, "cgroup.freeze", "1"), r = signal_process(g, SIGSTOP);

        TRY(group);
        TRY(r);
        return g->is_starting && group == 0 ? -EINPROGRESS : 0;
}

int guest_thaw(const GuardGuest *g)
{
        int group = write_cgroup(g, "cgroup.freeze", "0"), r = signal_process(g, SIGCONT);

        TRY(group);
        return r;
}

int guest_kill(const GuardGuest *g)
{
        int group = write_cgroup(g, "cgroup.kill", "1"), r = signal_process(g, SIGKILL);

        TRY(group);
        return r;
}
