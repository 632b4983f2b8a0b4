/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A request to another node and its answer, on a connection of its own. Internal to cluster/remote.c. */
#include <stdint.h>
#include <sys/queue.h>

#include <systemd/sd-event.h>

#include "base/str.h"
#include "cluster/remote.h"
#include "cluster/tls.h"
#include "wire/protocol/http-answer.h"

typedef struct Transfer Transfer;

/* Called once at the end; err is NULL, or says why there is no answer. May free `t`. */
typedef void (*transfer_fn)(Transfer *t, const struct storaged_error *err);

struct Transfer {
        TAILQ_ENTRY(Transfer) entry; /* remote.c's, like all members up to `userdata` */
        void *owner;
        bool is_ping;
        struct storaged_error verdict; /* if set, the transfer is about to end with this error */
        remote_fn fn;
        void *userdata;

        const char *name; /* the kind of request (cluster/message.h) */
        char *node, *ip;
        unsigned port;
        Tls *tls;
        sd_event_source *io, *body_io, *sink_io;
        bool is_agreed;      /* the handshake is over, and the other end is the right node */
        uint64_t begun_usec; /* CLOCK_MONOTONIC */
        uint64_t heard_usec; /* last sign of life of the other node */
        StrBuf out;          /* bytes of the request; those from out_sent on are still to be sent */
        size_t out_sent;
        int body_fd, sink_fd; /* of a stream; -EBADF: none, or finished */
        StrBuf pending;       /* bytes of the answer; the sink has not accepted those from pending_sent on */
        size_t pending_sent;
        HttpAnswer answer;
        StrBuf body;
        transfer_fn ended;
};

/* Takes over the descriptors of call->stream if it succeeds. Nothing happens before the event loop runs. */
int transfer_new(Transfer **ret, sd_event *event, const TlsSelf *self, const RemoteCall *call, transfer_fn ended,
                 struct storaged_error *err);
Transfer *transfer_free(Transfer *t);
DEFINE_CLEANUP(Transfer *, transfer_free)
