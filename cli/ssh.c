/* SPDX-License-Identifier: GPL-2.0-or-later */
/* proc_run() is not used here, because ssh may need the terminal. */
#include "cli/ssh.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "cli/cli.h"

#define OUTPUT_MAX (1u << 20)

/* Returns 0 or an errno. */
static int spawn(const SshCall *call, int in, int out, pid_t *ret)
{
        const char *argv[10] = { "ssh", "-l", "root" };
        posix_spawn_file_actions_t actions;
        size_t n = 3;
        int r;

        if (call->port) {
                argv[n++] = "-p";
                argv[n++] = call->port;
        }
        argv[n++] = "--";
        argv[n++] = call->host;
        argv[n] = call->command;
        alloc_check(posix_spawn_file_actions_init(&actions) == 0 &&
                    posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO) == 0 &&
                    posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO) == 0);
        r = posix_spawnp(ret, argv[0], &actions, NULL, (char *const *) argv, environ);
        (void) posix_spawn_file_actions_destroy(&actions);
        return r;
}

int ssh_run(const SshCall *call, size_t n_lines, StrList *ret)
{
        const char *input = call->input ?: "";
        AUTO(closep) int in = fs_open_memory(input, strlen(input)), out = fs_open_memory("", 0);
        AUTO(freep) char *text = xcalloc(OUTPUT_MAX + 1, 1);
        int status = 0, r;
        bool has_output;
        pid_t pid;

        if (in < 0 || out < 0)
                return cli_oom();
        r = spawn(call, in, out, &pid);
        if (r != 0)
                return cli_error("can't run ssh: %s", strerror(r));
        has_output = waitpid(pid, &status, 0) >= 0 && status == 0 && pread(out, text, OUTPUT_MAX, 0) >= 0;
        if (!has_output || strlist_split(ret, text, "\n") < 0 || ret->n < n_lines)
                return cli_error("ssh root@%s failed; the cluster is unchanged", call->host);
        return 0;
}
