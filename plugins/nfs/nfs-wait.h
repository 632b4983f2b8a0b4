/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Waits for a server with a timeout, in libnfs's event loop. */
#include <stdbool.h>
#include <stdint.h>

#include <nfsc/libnfs.h>
#include <nfsc/libnfs-raw.h>

#include "common-file/remote.h"

/* libnfs 6 has renamed its raw calls, which now return the request instead of 0. */
#ifdef LIBNFS_API_V2
#define RPC_SEND(call, ...) (call##_task(__VA_ARGS__) ? 0 : -1)
#else
#define RPC_SEND(call, ...) call##_async(__VA_ARGS__)
#endif

/* Limit for a call that makes steady progress (a huge directory). */
#define WAIT_TOTAL_MS 60000u

/*
 * Runs the loop until a callback sets *is_done. -ETIMEDOUT: nothing was received for WAIT_SILENCE_MS, or `deadline_ms`
 * has passed; -ECONNRESET: the connection was lost. After an error callbacks are still pending. The caller must destroy
 * the context, which runs them, before their data becomes invalid. `ret_heard_ms`, unless NULL, is set whenever data
 * arrives.
 */
int wait_reply(struct rpc_context *rpc, const bool *is_done, uint64_t deadline_ms, uint64_t *ret_heard_ms);
