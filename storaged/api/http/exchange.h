/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One HTTP request and its answer on one connection of libmicrohttpd. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <microhttpd.h>

#include "api/request.h"

typedef enum ExchangeState {
        EXCHANGE_NEW, /* only the request line has arrived */
        EXCHANGE_READING,
        EXCHANGE_RUNNING,
        EXCHANGE_SUSPENDED,
        EXCHANGE_DONE,
} ExchangeState;

typedef struct Exchange {
        Core *core;
        struct MHD_Connection *connection;
        const char *user;       /* NULL: a user without any rights */
        const char *node;       /* that forwards the request; "": not a node of the cluster; NULL: it came directly */
        const char *web_dir;    /* set on the HTTPS port only */
        const char *address;    /* of the client */
        const StrList *proxies; /* the trusted ones, if the client is one of them; else NULL */
        ExchangeState state;
        Request *request;               /* NULL until the headers have arrived */
        struct MHD_PostProcessor *post; /* of an upload */
        char *target;
        uintptr_t target_end;               /* where the library's own copy ends */
        int sink_fd;                        /* to which the body is forwarded; -EBADF: it is kept or spooled */
        sd_event_source *sink_io;           /* can be written to again; enabled while is_blocked */
        bool is_blocked;                    /* suspended until the sink has room, or the answer's stream has data */
        uint64_t progress_usec;             /* when the request, the current piece of its body, or the answer began */
        size_t piece;                       /* bytes since then */
        bool has_body_ready;                /* the head of the answer is not sent yet, and its body follows at once */
        bool is_translated;                 /* see api/http/refusal.h */
        uint64_t refused_usec;              /* when an error was sent past the library; 0: none was */
        uint64_t discarded;                 /* bytes of a refused body */
        bool is_last;                       /* the answer closes the connection */
        bool is_closing;                    /* the server is stopping: the answer is 503 */
        void (*on_resumed)(void *userdata); /* the library has to run */
        void *userdata;
} Exchange;

/* `target` as it arrived, in the library's buffer. */
int exchange_new(Exchange **ret, Core *core, struct MHD_Connection *connection, const char *target);
Exchange *exchange_free(Exchange *x);
DEFINE_CLEANUP(Exchange *, exchange_free)

/* The library's access handler: called with the headers, each piece of the body, its end, and after a resume. */
enum MHD_Result exchange_step(Exchange *x, const char *method, const char *version, const char *data, size_t *size);
/* Suspends the connection until the request wakes it. */
void exchange_block(Exchange *x);
/* The server is stopping: answers 503, at once or when the request has arrived. */
void exchange_close(Exchange *x);
