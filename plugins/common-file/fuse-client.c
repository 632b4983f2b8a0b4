/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the daemon (client) of a FUSE file system. Under systemd the client gets its own scope, because stopping
 * storaged's service ends all processes of the service's control group.
 */
#include "common-file/fuse-client.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "common-file/filestore.h"

#define DEADLINE_MS 20000u
#define TRIAL_MS 90000 /* the lifetime of a test mount's client; longer than storaged waits for the test */
#define UNMOUNT_MS 1000

static void add_words(StrList *argv, const char *const *words)
{
        for (; *words; words++)
                strlist_append(argv, *words);
}

static void add_scope(StrList *argv, const FuseClient *c)
{
        char unit[256];
        /*
         * The scope's systemd dependencies make the FUSE client stop after storaged at shutdown, and thus after the
         * guests.
         */
        const char *const words[] = { "systemd-run",
                                      "--quiet",
                                      "--collect",
                                      "--scope",
                                      unit,
                                      "--property=Before=storaged.service",
                                      "--property=After=network.target glusterd.service",
                                      NULL };

        if (access("/run/systemd/system", F_OK) < 0)
                return;
        (void) snprintf(unit, sizeof(unit), "--unit=storaged-%s-%s-%08x", c->type, c->storage, arc4random());
        add_words(argv, words);
}

static int run_client(const struct storaged_host *host, const FuseClient *c, STORAGED_ERR)
{
        struct storaged_proc proc = { sizeof(proc), .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = DEADLINE_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        AUTO(strlist_deinit) StrList argv = STRLIST_INIT;
        int r;

        if (access("/dev/fuse", R_OK | W_OK) < 0)
                return error_set(err, -errno, "can't use /dev/fuse: %s", strerror(errno));
        if (!filestore_is_trial_path(host, c->path))
                add_scope(&argv, c);
        add_words(&argv, c->argv);
        proc.argv = (const char *const *) argv.items;
        r = host->proc_run(host->handle, &proc, &result, err);
        free(result.out);
        if (r == -ENOENT)
                return error_set(err, r, MSG(NOT_FOUND_INSTALL_PACKAGE, "%s not found: install the package %s"),
                                 c->argv[0], c->package);
        if (r < 0 || result.status == 0)
                return r;
        return error_set(err, result.timed_out ? -ETIMEDOUT : -EIO, "%s: %s", c->argv[0],
                         result.last_error[0] ? result.last_error
                                              : MSG(FAILED_WITHOUT_MESSAGE, "failed without a message"));
}

/* --- running a short-lived FUSE client for a test mount */

/* Returns the ID of a child process, or 0 if there is none. */
static pid_t find_child(void)
{
        AUTO(closep) int fd = open("/proc/thread-self/children", O_RDONLY | O_CLOEXEC);
        char text[16] = "";

        return fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 ? (pid_t) strtol(text, NULL, 10) : 0;
}

/*
 * Runs in a supervisor process that starts the FUSE client, adopts it, and kills it if it outlives the test mount or
 * storaged. The supervisor is needed because a worker that waits for a hung client can't be killed, and the client has
 * left the worker's process group.
 */
static _Noreturn void keep_client(const struct storaged_host *host, const FuseClient *c, pid_t storaged, int answer_fd)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int storaged_fd;

        (void) prctl(PR_SET_CHILD_SUBREAPER, 1);
        why.code = run_client(host, c, &why);
        if (write(answer_fd, &why, sizeof(why)) < 0)
                why.code = -errno;
        closefrom(0);
        storaged_fd = pidfd_open(storaged, 0);
        for (pid_t pid; (pid = find_child()) > 0;) {
                AUTO(closep) int fd = pidfd_open(pid, 0);
                struct pollfd ends[] = { { .fd = fd, .events = POLLIN }, { .fd = storaged_fd, .events = POLLIN } };

                if (why.code == 0 && storaged_fd >= 0)
                        (void) poll(ends, 2, TRIAL_MS);
                (void) poll(ends, 1, UNMOUNT_MS); /* give a healthy client time to close its session */
                if (kill(pid, SIGKILL) < 0 || waitpid(pid, NULL, 0) < 0)
                        break;
        }
        _exit(EXIT_SUCCESS);
}

static int start_for_trial(const struct storaged_host *host, const FuseClient *c, STORAGED_ERR)
{
        AUTO(closep) int answer_fd = -EBADF;
        pid_t storaged = getppid(), pid;
        struct storaged_error why;
        int fds[2];

        if (pipe2(fds, O_CLOEXEC) < 0)
                return error_set(err, -errno, MSG(CANNOT_RUN, "can't run %s: %s"), c->argv[0], strerror(errno));
        answer_fd = fds[0];
        pid = fork();
        if (pid == 0) {
                if (setsid() >= 0 && fork() == 0)
                        keep_client(host, c, storaged, fds[1]);
                _exit(EXIT_SUCCESS);
        }
        (void) close(fds[1]);
        if (pid > 0)
                (void) waitpid(pid, NULL, 0);
        if (TEMP_FAILURE_RETRY(read(answer_fd, &why, sizeof(why))) != sizeof(why))
                return error_set(err, -EAGAIN, MSG(CANNOT_RUN, "can't run %s: %s"), c->argv[0], strerror(EAGAIN));
        return why.code < 0 ? error_set(err, why.code, "%s", why.text) : 0;
}

int fuse_client_start(const struct storaged_host *host, const FuseClient *c, STORAGED_ERR)
{
        return filestore_is_trial_path(host, c->path) ? start_for_trial(host, c, err) : run_client(host, c, err);
}
