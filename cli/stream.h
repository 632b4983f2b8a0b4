/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Copies the data of a volume between a worker and a file or socket of the user. The worker connects to a Unix socket
 * that is created here. A thread copies while the caller follows the task.
 */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "base/paths.h"

typedef struct Stream Stream;

enum stream_kind {
        STREAM_IMPORT,
        STREAM_EXPORT,
        STREAM_EXPORT_OVERWRITE, /* an export to a regular file, which is emptied when the first data arrives */
};

/*
 * Listens on a new socket with mode 0600, in <root>/run/storaged or, if that is not writable, in $TMPDIR. An export
 * copies from the worker to `fd`, an import from `fd` to the worker. Takes `fd`, also on failure. `is_local`: the
 * worker runs on this node, so it can be handed a file.
 */
int stream_new(Stream **ret, const Paths *paths, int fd, enum stream_kind kind, bool is_local,
               struct storaged_error *err);
/* Stops the copy. */
Stream *stream_free(Stream *s);
DEFINE_CLEANUP(Stream *, stream_free)
/* "unix:///…" for the API. Borrowed. */
const char *stream_get_url(const Stream *s);
/* `fn` is called in the copying thread if `fd` fails, before the worker sees the end of the stream. Set it once. */
void stream_on_failure(Stream *s, void (*fn)(void *userdata), void *userdata);
/* Call it when the task has ended. 0, or the error of `fd` with `err`. */
int stream_finish(Stream *s, bool task_is_ok, struct storaged_error *err);

/*
 * Opens the source of an import: a file, "-", "tcp://IP-or-CIDR" or "unix://PATH". The last two listen, print the
 * address or "ready", and wait 30 s for a connection. The caller closes *ret.
 */
int stream_open_source(const char *name, int *ret, struct storaged_error *err);
