/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs Proxmox VE's `qm` detached from storaged. qm must never get a signal: if it is interrupted just after the guest
 * has switched disks, it deletes the new, live volume (move_vm_disk in qemu-server). So qm gets its own session, and
 * under systemd its own unit. qm inherits a lock on its log, which tells any later process whether qm still runs.
 */
#include "helpers/guest/qm.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/file.h>

#include <systemd/sd-daemon.h>

#include "base/alloc.h"
#include "base/message.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TAIL_MAX 600

static int spawn(char **argv, int log)
{
        posix_spawn_file_actions_t actions;
        posix_spawnattr_t attr;
        sigset_t all;
        int r;

        (void) signal(SIGCHLD, SIG_IGN); /* nobody waits for the child */
        /* Otherwise systemd-run would send notifications to systemd as if it were storaged. */
        (void) unsetenv("NOTIFY_SOCKET");
        (void) sigfillset(&all);
        (void) posix_spawn_file_actions_init(&actions);
        (void) posix_spawnattr_init(&attr);
        (void) posix_spawnattr_setsigdefault(&attr, &all);
        (void) posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF);
        r = posix_spawn_file_actions_adddup2(&actions, log, STDOUT_FILENO);
        if (r == 0)
                r = posix_spawn_file_actions_adddup2(&actions, log, STDERR_FILENO);
        if (r == 0)
                r = posix_spawnp(NULL, argv[0], &actions, &attr, argv, environ);
        (void) posix_spawnattr_destroy(&attr);
        (void) posix_spawn_file_actions_destroy(&actions);
        return -r;
}

int qm_start(const char *root, json_object *args, struct storaged_error *err)
{
        const char *path = json_get_string(args, "log") ?: "";
        AUTO(closep) int log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
        AUTO(strlist_deinit) StrList argv = STRLIST_INIT;
        json_object *words = json_get(args, "argv");
        int r = json_count_rows(words) > 0 ? 0 : -EINVAL;

        if (log < 0 || flock(log, LOCK_EX | LOCK_NB) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE, "can't create %s: %m"), path);
        if (r >= 0 && !root[0] && sd_booted() > 0)
                r = strlist_split(&argv,
                                  "systemd-run --quiet --collect --pipe --property=KillSignal=SIGKILL "
                                  "--property=KillMode=process --",
                                  " ");
        if (r >= 0 && json_get_string(args, "variable")) {
                strlist_append(&argv, "env");
                strlist_append(&argv, json_get_string(args, "variable"));
        }
        for (size_t i = 0; r >= 0 && i < json_count_rows(words); i++)
                strlist_append(&argv, json_object_get_string(json_get_row(words, i)));
        if (r >= 0)
                r = spawn(argv.items, log);
        return r < 0 ? error_set(err, r, MSG(CANNOT_RUN_QM, "can't run qm: %s"), strerror(-r)) : 0;
}

int qm_get_status(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *path = json_get_string(args, "log") ?: "", *line;
        AUTO(closep) int log = open(path, O_RDONLY | O_CLOEXEC);
        char tail[TAIL_MAX + 1] = "";
        off_t size;
        ssize_t n;

        if (log < 0) /* without a log, qm has not been started since the last boot */
                return errno == ENOENT ? 0 : error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), path);
        *ret = json_empty_object();
        JSON_SET(*ret, J_BOOL01("running", flock(log, LOCK_SH | LOCK_NB) < 0));
        size = lseek(log, 0, SEEK_END);
        n = pread(log, tail, TAIL_MAX, size > TAIL_MAX ? size - TAIL_MAX : 0);
        while (n > 0 && tail[n - 1] == '\n')
                tail[--n] = '\0';
        line = strrchr(tail, '\n') ? strrchr(tail, '\n') + 1 : tail;
        if (json_is_utf8(line, strlen(line)))
                JSON_SET(*ret, J_TEXT("last", line));
        return 0;
}
