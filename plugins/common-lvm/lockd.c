/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A client for lvmlockd, for what liblvm2cmd lacks. Requests and answers are lines of
 * `key = value` in LVM's configuration syntax on a stream socket, and end with the line ## (see lvm2's
 * libdaemon/client/daemon-io.c and lvmlockctl.c). `op_result` is 0 or a negative error number of lvmlockd.
 */
#include "common-lvm/lockd.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "base/str.h"

#define END "\n##\n"
#define ANSWER_MAX 4096
#define NO_LOCKSPACE (-210) /* lvmlockd's ENOLS */
#define STARTING (-211)     /* its ESTARTING */
#define PATIENCE_S 60       /* lvmlockd may have to wait for the lock manager, and that for the storage */

static int lockd_connect(void)
{
        struct sockaddr_un to = { .sun_family = AF_UNIX, .sun_path = LOCKD_SOCKET };
        struct timeval patience = { .tv_sec = PATIENCE_S };
        AUTO(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) < 0 ||
            connect(fd, (struct sockaddr *) &to, sizeof(to)) < 0)
                return -errno;
        return TAKE_FD(fd);
}

/* *ret: op_result. */
static int ask_with_answer(const char *request, const char *vg, const char *mode, char answer[static ANSWER_MAX],
                           long *ret)
{
        AUTO(closep) int fd = lockd_connect();
        char text[512];
        const char *result;
        size_t n = 0;
        int len;

        answer[0] = '\0';
        if (fd < 0)
                return fd;
        len = snprintf(text, sizeof(text), "request = \"%s\"\ncmd = \"storaged\"\npid = %d\n%s%s%s%s%s%s" END, request,
                       (int) getpid(), vg ? "vg_name = \"" : "", vg ? vg : "", vg ? "\"\n" : "",
                       mode ? "mode = \"" : "", mode ? mode : "", mode ? "\"\n" : "");
        if (len < 0 || (size_t) len >= sizeof(text))
                return -ENAMETOOLONG;
        if (send(fd, text, (size_t) len, MSG_NOSIGNAL) != len)
                return -EIO;
        while (n < ANSWER_MAX - 1 && !strstr(answer, END)) {
                ssize_t got = recv(fd, answer + n, ANSWER_MAX - 1 - n, 0);

                if (got <= 0)
                        return got < 0 ? -errno : -EPIPE;
                n += (size_t) got;
                answer[n] = '\0';
        }
        result = strstr(answer, "op_result = ");
        if (!result)
                return -EPROTO;
        *ret = strtol(result + strlen("op_result = "), NULL, 10);
        return 0;
}

static int ask(const char *request, const char *vg, const char *mode, long *ret)
{
        char answer[ANSWER_MAX];

        return ask_with_answer(request, vg, mode, answer, ret);
}

static int ask_for(const char *request, const char *vg, const char *what, long fine, struct storaged_error *err)
{
        long result = 0;
        int r = ask(request, vg, NULL, &result);

        if (r < 0)
                return error_set(err, r,
                                 "volume group \"%s\": " MSG(CANNOT_ASK_LVMLOCKD, "can't ask lvmlockd to %s: %s"), vg,
                                 what, strerror(-r));
        if (result >= 0 || result == fine)
                return 0;
        return error_set(err, -EIO,
                         "volume group \"%s\": " MSG(LVMLOCKD_FAILED_ERROR, "lvmlockd failed to %s: error %ld"), vg,
                         what, result);
}

bool lockd_is_running(void)
{
        AUTO(closep) int fd = lockd_connect();

        return fd >= 0;
}

/* Takes the lock in shared mode and releases it, as LVM itself does. It is released with the connection in any case. */
bool lockd_has_global(void)
{
        long result = -1;
        bool has = ask("lock_gl", NULL, "sh", &result) == 0 && result >= 0;

        if (has)
                (void) ask("lock_gl", NULL, "un", &result);
        return has;
}

enum lockd_answer lockd_try_lock(const char *vg)
{
        long result = 0;

        if (ask("lock_vg", vg, "sh", &result) < 0 || result == NO_LOCKSPACE)
                return LOCKD_STOPPED;
        if (result == STARTING)
                return LOCKD_STARTING;
        return result >= 0 || result == -EAGAIN ? LOCKD_READY : LOCKD_FAILED;
}

int lockd_enable_global(const char *vg, struct storaged_error *err)
{
        return ask_for("enable_gl", vg, MSG(MOVE_GLOBAL_LOCK, "move the global lock to it"), 0, err);
}

int lockd_check_alone(const char *vg, struct storaged_error *err)
{
        long result = 0;

        if (ask("busy_vg", vg, NULL, &result) == 0 && result == -EBUSY)
                return error_set(err, -EBUSY,
                                 "volume group \"%s\": " MSG(LOCKS_NOT_STOPPED_OTHER_HOSTS,
                                                             "its locks are not stopped on other hosts"),
                                 vg);
        return ask_for("busy_vg", vg, MSG(LOOK_OTHER_HOSTS, "look for other hosts"), 0, err);
}

/* The lockspace lvm_global looks like that of a group. The thread that answers running_lm also frees lockspaces. */
bool lockd_leave_global(void)
{
        char answer[ANSWER_MAX];
        long result = 0;

        (void) ask("stop_vg", "global", NULL, &result);
        (void) ask("running_lm", NULL, NULL, &result);
        return ask_with_answer("lock_vg", "global", "un", answer, &result) == 0 && strstr(answer, "NO_LOCKSPACES");
}

const char *lockd_get_fixed_manager(void)
{
        AUTO(closep) int fd = lockd_connect();
        AUTO(fclosep) FILE *f = NULL;
        AUTO(freep) char *word = NULL;
        struct ucred peer;
        socklen_t len = sizeof(peer);
        size_t size = 0;
        char path[64];

        if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
                return NULL;
        (void) snprintf(path, sizeof(path), "/proc/%d/cmdline", (int) peer.pid);
        f = fopen(path, "re");
        while (f && getdelim(&word, &size, '\0', f) > 0) { /* no other option has these values */
                const char *value = str_skip(word, "--gl-type=") ?: str_skip(word, "-g") ?: word;

                if (str_eq(value, "dlm") || str_eq(value, "sanlock"))
                        return str_eq(value, "dlm") ? "dlm" : "sanlock";
        }
        return NULL;
}

int lockd_drop(const char *vg, struct storaged_error *err)
{
        return ask_for("drop_vg", vg, MSG(RELEASE_LOCKS, "release its locks"), NO_LOCKSPACE, err);
}
