/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Talks to multipathd with libmpathcmd, the supported way. Debian ships this library in multipath-tools without a
 * header. So we load it when it is needed, and declare its three functions here; without multipath-tools, disks can
 * still be listed. Each command uses a new connection, because multipathd closes idle ones.
 */
#include "multipath/daemon.h"

#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "common/work.h"

#define LIBRARY "libmpathcmd.so.0"
#define SETTLE_ASK_MS 4000

typedef struct MpathCmd {
        int (*connect)(void);
        int (*disconnect)(int fd);
        int (*process)(int fd, const char *command, char **reply, unsigned timeout_ms);
} MpathCmd;

static int load(MpathCmd *ret, struct storaged_error *err)
{
        static MpathCmd loaded;
        void *dl;

        if (!loaded.process) {
                dl = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
                if (!dl)
                        return error_set(err, -ENOPKG,
                                         MSG(CANNOT_CONNECT_MULTIPATHD_MISSING,
                                             "can't connect to multipathd: %s is missing; install multipath-tools"),
                                         LIBRARY);
                loaded.connect = (int (*)(void)) dlsym(dl, "mpath_connect");
                loaded.disconnect = (int (*)(int)) dlsym(dl, "mpath_disconnect");
                loaded.process = (int (*)(int, const char *, char **, unsigned)) dlsym(dl, "mpath_process_cmd");
        }
        if (!loaded.connect || !loaded.disconnect || !loaded.process)
                return error_set(
                        err, -ENOPKG,
                        MSG(CANNOT_CONNECT_MULTIPATHD_LACKS, "can't connect to multipathd: %s lacks mpath_process_cmd"),
                        LIBRARY);
        *ret = loaded;
        return 0;
}

/* Since 0.9.8, the line "fail" precedes a reason such as "timeout". Older versions send the reason alone. */
static void keep_only_reason(char *reply)
{
        size_t n = strlen("fail\n");

        if (reply && strncmp(reply, "fail\n", n) == 0 && reply[n])
                memmove(reply, reply + n, strlen(reply + n) + 1);
}

int daemon_ask(const char *command, unsigned timeout_ms, char **ret, struct storaged_error *err)
{
        MpathCmd m = { 0 };
        int fd, r = load(&m, err);

        if (r < 0)
                return r;
        errno = 0;
        fd = m.connect();
        if (fd < 0 && errno != 0 && errno != ECONNREFUSED && errno != ENOENT)
                return error_set(err, -errno,
                                 MSG(CANNOT_CONNECT_MULTIPATHD,
                                     "can't connect to multipathd: %m")); /* it may be running anyway */
        if (fd < 0)
                return error_set(err, -ECONNREFUSED,
                                 PUBLIC_MSG(NO_MULTIPATHD, "multipathd is not running; start multipathd.service"));
        errno = 0;
        r = m.process(fd, command, ret, timeout_ms);
        if (r != 0)
                r = errno == ETIMEDOUT || errno == 0 ? -ETIMEDOUT : -errno;
        (void) m.disconnect(fd);
        if (r < 0)
                return error_set(
                        err, r, MSG(MULTIPATHD_NOT_ANSWER_WITHIN_MS, "multipathd did not answer '%s' within %u ms: %s"),
                        command, timeout_ms, strerror(-r));
        keep_only_reason(*ret);
        return 0;
}

int daemon_tell(const char *command, unsigned timeout_ms, struct storaged_error *err)
{
        AUTO(freep) char *reply = NULL;
        int r = daemon_ask(command, timeout_ms, &reply, err);

        if (r < 0)
                return r;
        reply[strcspn(reply, "\n")] = '\0';
        if (strcmp(reply, "ok") == 0)
                return 0;
        return error_set(err, strcmp(reply, "timeout") == 0 ? -EAGAIN : -EBUSY, "multipathd: %s: %.200s", command,
                         reply);
}

int daemon_settle(unsigned timeout_ms, struct storaged_error *err)
{
        uint64_t end = work_now_ms() + timeout_ms;
        unsigned quiet = 0;

        for (;;) {
                AUTO(freep) char *reply = NULL;
                int r = daemon_ask("show status", SETTLE_ASK_MS, &reply, err);

                if (r < 0 && r != -ETIMEDOUT)
                        return r;
                quiet = r >= 0 && strstr(reply, "busy: False") ? quiet + 1 : 0;
                if (quiet == 2)
                        return 0;
                if (work_now_ms() >= end)
                        return error_set(err, -ETIMEDOUT,
                                         MSG(MULTIPATHD_STILL_BUSY, "multipathd was still busy after %u s"),
                                         timeout_ms / 1000);
                (void) poll(NULL, 0, 1000); /* multipathd has no event for this, so poll once a second */
        }
}
