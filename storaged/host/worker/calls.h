/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The calls that a worker answers: decode the arguments, run one operation of the plugin, encode the reply. */
#include <stdint.h>

#include <storaged/error.h>
#include <storaged/plugin.h>

#include "base/str.h"
#include "host/worker/rows.h"
#include "host/worker/transfer.h"
#include "wire/json.h"

/* The plugin that the calls go to. */
typedef struct CallTarget {
        const struct storaged_plugin *ops;
        const struct storaged_host *host;
        void *self;          /* NULL before start, or if the plugin needs none */
        const char *storage; /* id; NULL: the worker has no storage, so only check_config, scan and some actions work */
        rows_flush_fn flush; /* sends the start of a long list while the rest is written; or NULL */
        void *flush_userdata;
        Transfer *transfer; /* behind the host's stream services */
} CallTarget;

/*
 * Runs one call. `fd` is borrowed: the descriptor that came with the call, or -1. The reply is appended to `reply`,
 * whose content is meaningless after a failure. -EOPNOTSUPP: there is no such call, or the plugin does not support it.
 * `err` is always filled on failure.
 */
int call_run(const CallTarget *target, const char *op, json_object *args, int fd, StrBuf *reply,
             struct storaged_error *err);
/* Drops the cached result of `list`. Call it before the worker serves another storage. */
void call_forget_list(void);
