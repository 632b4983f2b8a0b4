/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Requests to storaged on other nodes: HTTPS with certificates on both sides, on the event loop. */
#include <stddef.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

#include "cluster/tls.h"

#define REMOTE_CLUSTER_HEADER "Storaged-Cluster"
#define REMOTE_LENGTH_HEADER "Storaged-Length" /* of a body in chunks */

typedef struct Remote Remote;

/* Non-blocking sockets; -1: none. If the call succeeds, it owns them and closes them at its end. */
typedef struct RemoteStream {
        int body_fd; /* the request's body is read from here, up to its end */
        int sink_fd; /* the body of an answer with status 200 is written here */
} RemoteStream;

typedef struct RemoteCall {
        const char *node, *ip;
        unsigned port;
        const char *method, *target;
        const char *user_header, *user; /* on whose behalf this node asks */
        const char *cluster;            /* this cluster's identity, or NULL */
        const char *content_type;       /* of the body, or NULL */
        const void *body;
        size_t len;
        uint64_t stream_len;        /* of a streamed body, if it is known */
        const RemoteStream *stream; /* NULL: bodies are text in memory */
} RemoteCall;

/* Called once: with an answer of any HTTP status, or with `err` (-ETIMEDOUT, -EHOSTDOWN, …). `body` is borrowed. */
typedef void (*remote_fn)(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err);

/* `grace_usec` extends the time that a node has for a handshake or a ping. */
int remote_new(Remote **ret, sd_event *event, uint64_t grace_usec);
/* Running requests fail with -ECANCELED. */
Remote *remote_free(Remote *r);
DEFINE_CLEANUP(Remote *, remote_free)

/* Sets this node's identity. What it points to is borrowed until the next call of this function. */
void remote_set_self(Remote *r, const TlsSelf *self);
/* Copies all of `call`. fn is called from the event loop, never before this returns, and not at all if this fails. */
int remote_call(Remote *r, const RemoteCall *call, remote_fn fn, void *userdata, struct storaged_error *err);
/* The node has left the cluster: all requests to it fail now. */
void remote_give_up(Remote *r, const char *node);
