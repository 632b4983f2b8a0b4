/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A blocking client of QEMU's monitor protocol. */
#include <sys/types.h>

#include <storaged/error.h>

#include "wire/json.h"

typedef struct Qmp Qmp;

/* Connects to a monitor. Returns -EPERM if `pid` does not serve the socket, or an unprivileged user started QEMU. */
int qmp_new(Qmp **ret, const char *path, pid_t pid, struct storaged_error *err);
Qmp *qmp_free(Qmp *q);
DEFINE_CLEANUP(Qmp *, qmp_free)

/*
 * Runs a command. `args` and `ret` may be NULL. Returns -EREMOTEIO if QEMU refuses; after other errors the connection
 * is unusable. If a disk has failed, "cont" flushes first, or QEMU could lose later writes (decision 0076).
 */
int qmp_call(Qmp *q, const char *command, json_object *args, json_object **ret, struct storaged_error *err);
/* Whether a disk has had an I/O error. `blocks` is the answer to "query-block", or NULL. */
bool qmp_has_failed_disk(json_object *blocks);

/*
 * Opens a non-blocking connection to a monitor that only receives events. Poll its descriptor, and then read messages
 * until -ETIMEDOUT is returned.
 */
int qmp_new_listener(Qmp **ret, const char *path, pid_t pid);
int qmp_get_fd(const Qmp *q);
int qmp_take_message(Qmp *q, json_object **ret);
