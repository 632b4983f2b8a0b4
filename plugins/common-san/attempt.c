/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/attempt.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/try.h"
#include "common-san/dirs.h"
#include "common/sysfs.h"

#define DEADLINE_S 120 /* the limit for a whole attempt; each step has its own shorter limit */
#define RESULT_FD 3

static int open_file(const Target *t, const char *prefix, const Portal *p, int flags)
{
        char path[PATH_MAX];
        int r;

        if (flags & O_CREAT)
                TRY(dirs_make(t->run_dir, 0700));
        (void) snprintf(path, sizeof(path), "%s/%s%s", t->run_dir, prefix, p->text);
        r = open(path, flags | O_CLOEXEC, 0600);
        return r < 0 ? -errno : r;
}

static int lock(int fd, int command)
{
        return fcntl(fd, command, &(struct flock) { .l_type = F_WRLCK }) < 0 ? -errno : 0;
}

/*
 * Records a timeout as the result of the background attempt, and exits. Otherwise the previous attempt's result would
 * remain, even if it was a success.
 */
static void on_deadline(int number)
{
        const Attempt result = { .code = -ETIMEDOUT, .end_usec = now_usec(), .cause = "the server does not answer" };

        (void) number;
        _exit(pwrite(RESULT_FD, &result, sizeof(result), 0) < 0);
}

/*
 * Closes the descriptors inherited from the worker, and starts the deadline. The daemon detects a worker's end by the
 * closing of its socket, so that socket must not stay open here.
 */
static bool detach(Target *t, int fd)
{
        int sys = fcntl(t->sys, F_DUPFD, RESULT_FD + 2), null = open("/dev/null", O_RDWR);

        for (int i = 0; i < RESULT_FD; i++)
                (void) dup2(null, i);
        if (dup2(fd, RESULT_FD) < 0)
                return false;
        (void) close(RESULT_FD + 1);
        t->sys = dup2(sys, RESULT_FD + 1);
        closefrom(RESULT_FD + 2);
        (void) signal(SIGTERM, SIG_DFL);
        (void) signal(SIGALRM, on_deadline);
        (void) alarm(DEADLINE_S);
        return true;
}

static _Noreturn void run(Target t, const Portal *p, attempt_fn fn, int fd)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Attempt result = { 0 };

        if (!detach(&t, fd))
                _exit(EXIT_FAILURE);
        result.code = fn(&t, p, &why);
        result.end_usec = now_usec();
        if (result.code < 0)
                memcpy(result.cause, why.text, sizeof(result.cause));
        _exit(pwrite(RESULT_FD, &result, sizeof(result), 0) < 0);
}

int attempt_begin(const Target *t, const Portal *p, attempt_fn fn, STORAGED_ERR)
{
        AUTO(closep) int fd = open_file(t, "", p, O_RDWR | O_CREAT);
        pid_t pid;

        if (fd < 0)
                return error_set(err, fd, MSG(CANNOT_CREATE_FILE, "can't create a file in %s: %s"), t->run_dir,
                                 strerror(-fd));
        if (lock(fd, F_OFD_SETLK) < 0)
                return 0;
        pid = fork();
        if (pid < 0)
                return error_set(err, -errno,
                                 MSG(CANNOT_START_PROCESS_PORTAL, "can't start a process for portal %s: %m"), p->text);
        if (pid == 0) {
                if (setsid() >= 0 && fork() == 0)
                        run(*t, p, fn, fd);
                _exit(EXIT_SUCCESS);
        }
        (void) waitpid(pid, NULL, 0);
        return 0;
}

void attempt_read(const Target *t, const Portal *p, Attempt *ret)
{
        AUTO(closep) int fd = open_file(t, "", p, O_RDONLY);
        struct flock holder = { .l_type = F_WRLCK };
        bool is_running = fd >= 0 && fcntl(fd, F_OFD_GETLK, &holder) == 0 && holder.l_type != F_UNLCK;

        if (fd < 0 || read(fd, ret, sizeof(*ret)) != sizeof(*ret))
                *ret = (Attempt) { 0 };
        ret->cause[sizeof(ret->cause) - 1] = '\0';
        ret->is_running = is_running;
}

static int wait_for(void *userdata, int dir, const char *name, uint64_t inode)
{
        AUTO(closep) int fd = openat(dir, name, O_RDWR | O_CLOEXEC);

        (void) userdata, (void) inode;
        if (fd >= 0)
                (void) lock(fd, F_OFD_SETLKW);
        return 0;
}

void attempt_wait_all(const Target *t)
{
        (void) sysfs_each(AT_FDCWD, t->run_dir, wait_for, NULL);
}

int attempt_lock_portal(const Target *t, const Portal *p, STORAGED_ERR)
{
        AUTO(closep) int fd = open_file(t, "../", p, O_RDWR | O_CREAT);
        int r = fd;

        if (fd >= 0)
                r = lock(fd, F_OFD_SETLKW);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LOCK_FILE_BESIDE, "can't lock a file beside %s: %s"), t->run_dir,
                                 strerror(-r));
        return TAKE_FD(fd);
}
