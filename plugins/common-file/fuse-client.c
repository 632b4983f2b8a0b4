/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Under systemd the client gets a scope of its own, as stopping a service ends all processes of its control group. */
#include "common-file/fuse-client.h"

#include "base/str.h"

#define DEADLINE_MS 20000u

static int add_words(StrList *argv, const char *const *words)
{
        int r = 0;

        for (; r >= 0 && *words; words++)
                r = strlist_adds(argv, *words);
        return r;
}

static int add_scope(StrList *argv, const FuseClient *c)
{
        char unit[256];
        /* At shutdown it then ends after storaged, and so after the guests. */
        const char *const words[] = { "systemd-run",
                                      "--quiet",
                                      "--collect",
                                      "--scope",
                                      unit,
                                      "--property=Before=storaged.service",
                                      "--property=After=network.target glusterd.service",
                                      NULL };

        if (access("/run/systemd/system", F_OK) < 0)
                return 0;
        (void) snprintf(unit, sizeof(unit), "--unit=storaged-%s-%s-%08x", c->type, c->storage, arc4random());
        return add_words(argv, words);
}

int fuse_client_start(const struct storaged_host *host, const FuseClient *c, STORAGED_ERR)
{
        struct storaged_proc proc = { sizeof(proc), .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = DEADLINE_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        AUTO(strlist_deinit) StrList argv = STRLIST_INIT;
        int r;

        if (access("/dev/fuse", R_OK | W_OK) < 0)
                return error_set(err, -errno, "can't use /dev/fuse: %s", strerror(errno));
        if (add_scope(&argv, c) < 0 || add_words(&argv, c->argv) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        proc.argv = (const char *const *) argv.items;
        r = host->proc_run(host->handle, &proc, &result, err);
        free(result.out);
        if (r == -ENOENT)
                return error_set(err, r, "%s not found: install the package %s", c->argv[0], c->package);
        if (r < 0 || result.status == 0)
                return r;
        return error_set(err, result.timed_out ? -ETIMEDOUT : -EIO, "%s: %s", c->argv[0],
                         result.last_error[0] ? result.last_error : "failed without a message");
}
