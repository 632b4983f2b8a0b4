/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The API over HTTP, on a Unix socket, for users and for other nodes, and single requests without a socket. */
#include <stddef.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "api/http/https-port.h"
#include "core/core.h"

typedef struct ApiServer ApiServer;

/*
 * Listens on `listen_fd` (taken). With -1 it uses the socket that systemd passed (LISTEN_FDS), or else creates one at
 * core->paths.socket. -EADDRINUSE if another daemon listens there. `core` must outlive the server.
 */
int api_server_new(ApiServer **ret, Core *core, int listen_fd, struct storaged_error *err);
/* Answers waiting requests with 503, closes all connections and removes its socket. Call it before daemon_free(). */
ApiServer *api_server_free(ApiServer *s);
DEFINE_CLEANUP(ApiServer *, api_server_free)

/* Serves users over HTTPS, too, if the options say so. They must outlive the server. */
int api_server_open_https_port(ApiServer *server, const HttpsPortOptions *options, struct storaged_error *err);

/* Only other nodes can still connect. If the socket is systemd's, local callers wait in its queue. */
void api_server_quiesce(ApiServer *s);
/* How many requests are under way that began at or before this time (CLOCK_MONOTONIC). */
unsigned api_server_count_requests(const ApiServer *s, uint64_t begun_usec);

/*
 * Runs one request without a socket, as root, and core's event loop until it is answered. `target` with or without
 * /api2/json. The caller frees *ret_body. Negative only if there is no answer.
 */
int api_once(Core *c, const char *method, const char *target, const char *body, size_t len, const char *content_type,
             int *ret_status, char **ret_body);
/* Lets core call the routes of its own node. Call it before daemon_new(). */
void api_serve_core(void);
