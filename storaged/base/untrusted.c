/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a program as an unprivileged user, with setpriv(1). qemu-img can't work on an inherited descriptor and has to
 * reopen the file, which checks the file's permissions again, though not those of its directories. So the unprivileged
 * user's group gets read access to the file while the program runs.
 */
#include "base/untrusted.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include <storaged/cleanup.h>

#include "base/message.h"

/* A user id that Debian reserves. `nobody` is not used, because its other services could trace the program. */
#define UNTRUSTED_ID 65533
#define ARGS_MAX 24
#define N_PREFIX 7

typedef struct Launch {
        const struct storaged_host *host;
        int fd;
        gid_t group;
} Launch;

static int launch(const Launch *l, bool is_unprivileged, const char *const *argv, int out,
                  struct storaged_proc_result *ret, struct storaged_error *err)
{
        char user[32], group[32];
        const char *all[ARGS_MAX] = { "setpriv",          user, group, "--clear-groups", "--no-new-privs",
                                      "--pdeathsig=keep", "--" };
        struct storaged_proc proc = {
                .size = sizeof(proc), .argv = is_unprivileged ? all : argv, .stdin_fd = l->fd, .stdout_fd = out
        };

        (void) snprintf(user, sizeof(user), "--reuid=%d", UNTRUSTED_ID);
        (void) snprintf(group, sizeof(group), "--regid=%u", (unsigned) l->group);
        for (size_t i = 0; argv[i]; i++) {
                if (N_PREFIX + i == ARGS_MAX - 1)
                        return error_set(err, -E2BIG, MSG(TOO_MANY_ARGUMENTS, "too many arguments for %s"), argv[0]);
                all[N_PREFIX + i] = argv[i];
        }
        if (lseek(l->fd, 0, SEEK_SET) < 0)
                return error_set(err, -errno, MSG(CANNOT_PASS_FILE, "can't pass a file to %s: %m"), argv[0]);
        return l->host->proc_run(l->host->handle, &proc, ret, err);
}

/* Tests whether the unprivileged user can read the input. The file's content has no influence on the result. */
static bool can_be_unprivileged(const Launch *l, bool opens_file, const char *program)
{
        const char *const argv[] = { "head", "-c0", opens_file ? UNTRUSTED_PATH : "-", NULL };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (geteuid() != 0)
                return false;
        r = launch(l, true, argv, -1, &result, &why);
        free(result.out);
        if (r >= 0 && result.status == 0)
                return true;
        l->host->log(l->host->handle, STORAGED_LOG_WARNING, "%s runs as root, because user %d can't read its input: %s",
                     program, UNTRUSTED_ID, r < 0 ? why.text : result.last_error);
        return false;
}

int untrusted_run(const struct storaged_host *host, const char *const *argv, int fd, int out,
                  struct storaged_proc_result *ret, struct storaged_error *err)
{
        Launch l = { .host = host, .fd = fd, .group = UNTRUSTED_ID };
        bool opens_file = false, has_changed_group;
        struct stat st;
        int r;

        for (size_t i = 0; argv[i]; i++)
                opens_file |= strcmp(argv[i], UNTRUSTED_PATH) == 0;
        if (fstat(fd, &st) < 0)
                return error_set(err, -errno, MSG(CANNOT_PASS_FILE, "can't pass a file to %s: %m"), argv[0]);
        has_changed_group = opens_file && geteuid() == 0 && fchown(fd, (uid_t) -1, UNTRUSTED_ID) == 0;
        /*
         * If the file's group can't be changed, run the program in the file's present group, unless that is root's.
         * fchown() fails on an NFS server that squashes root.
         */
        if (opens_file && !has_changed_group && st.st_gid != 0)
                l.group = st.st_gid;
        r = launch(&l, can_be_unprivileged(&l, opens_file, argv[0]), argv, out, ret, err);
        if (has_changed_group && fchown(fd, (uid_t) -1, st.st_gid) < 0 && r >= 0)
                return error_set(err, -errno,
                                 MSG(CANNOT_RESTORE_GROUP_FILE, "can't restore the group of a file after %s: %m"),
                                 argv[0]);
        return r;
}
