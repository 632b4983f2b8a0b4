/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs LVM commands in a child process. liblvm2cmd can't cancel a command, so a command that we may have to stop needs
 * a process of its own.
 *
 * The child inherits the worker's file descriptors. So the flock that protects a change of LVM's metadata (writer.c)
 * lasts until the child's last write has ended, even if the worker is killed.
 */
#include "common-lvm/child.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

void child_end(void)
{
        _exit(EXIT_SUCCESS);
}

static void on_alarm(int number)
{
        (void) number;
        child_end();
}

void child_end_after(unsigned seconds)
{
        sigset_t set;

        (void) sigaction(SIGALRM, &(struct sigaction) { .sa_handler = on_alarm }, NULL);
        (void) sigemptyset(&set);
        (void) sigaddset(&set, SIGALRM);
        (void) sigprocmask(SIG_UNBLOCK, &set, NULL); /* LVM blocks all signals around its locks */
        (void) alarm(seconds);
}

/*
 * Waits for the child, and ends this process too if the child has died. A command that died halfway leaves the same
 * remains as a dead worker, and the daemon only cleans up after a dead worker.
 */
static void wait_or_die(pid_t child)
{
        int status = 0;

        if (TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && WIFEXITED(status) &&
            WEXITSTATUS(status) == EXIT_SUCCESS)
                return;
        if (WIFSIGNALED(status))
                (void) raise(WTERMSIG(status)); /* for the daemon's log */
        _exit(EXIT_FAILURE);
}

int child_run(ChildFn fn, const void *input, void *result, size_t size)
{
        void *shared = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        pid_t parent = getpid(), child;
        int r;

        if (shared == MAP_FAILED)
                return -errno;
        memcpy(shared, result, size);
        child = fork();
        r = child < 0 ? -errno : 0;
        if (child == 0) {
                if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
                        _exit(EXIT_FAILURE);
                fn(input, shared);
                child_end();
        }
        if (child > 0) {
                wait_or_die(child);
                memcpy(result, shared, size);
        }
        (void) munmap(shared, size);
        return r;
}
