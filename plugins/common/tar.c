/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/tar.h"

#include <errno.h>
#include <stdlib.h>

#define ATTRIBUTES \
        "--numeric-owner", "--acls", "--xattrs", "--xattrs-include=user.*", "--xattrs-include=security.capability"

int tar_send(const struct storaged_host *host, struct storaged_stream *s, const char *dir, STORAGED_ERR)
{
        const char *const argv[] = { "tar",
                                     "cf",
                                     "-",
                                     "--totals",
                                     "--one-file-system",
                                     "-p",
                                     "--sparse",
                                     ATTRIBUTES,
                                     "--warning=no-file-ignored",
                                     "--warning=no-xattr-write",
                                     "-C",
                                     dir,
                                     ".",
                                     NULL };
        struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = s->fd };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = host->stream_send(host->handle, s, NULL, err) ?: host->proc_run(host->handle, &proc, &result, err);

        free(result.out);
        if (r == 0 && result.status != 0)
                return error_set(err, -EIO, "cannot export %s: tar: %s", dir, result.last_error);
        return r;
}

int tar_receive(const struct storaged_host *host, struct storaged_stream *s, const char *dir, STORAGED_ERR)
{
        const char *const argv[] = { "tar", "xpf", "-", ATTRIBUTES, "--warning=no-timestamp", "-C", dir, NULL };
        struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = s->fd, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = host->stream_receive(host->handle, s, NULL, err) ?: host->proc_run(host->handle, &proc, &result, err);

        free(result.out);
        if (r == 0 && result.status != 0)
                return error_set(err, -EIO, "storage \"%s\": can't unpack the stream: tar: %s", s->storage,
                                 result.last_error);
        return r;
}
