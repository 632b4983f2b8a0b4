/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * One request, independent of its transport: what is asked, by whom, and the answer. The server and api_once() create
 * requests; handlers answer them, at once or from a callback of core.
 *
 * Requests are reference-counted. The creator holds a reference; request_dispatch() takes another one and the answer
 * drops it, so a handler can pass the request to core as userdata. Each dispatched request is answered exactly once.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "api/params.h"
#include "api/route.h"
#include "base/str.h"
#include "core/core.h"
#include "core/nodes/stream.h"

#define REQUEST_BODY_MAX (1u << 20)
#define REQUEST_LARGE_BODY_MAX (32u << 20)
#define REQUEST_ANONYMOUS_BODY_MAX (16u << 10)
#define REQUEST_ADDRESS_SIZE 48
#define REQUEST_JSON_TYPE "application/json;charset=UTF-8"

typedef struct Upload Upload;

typedef enum RequestFormat {
        REQUEST_JSON,  /* /api2/json: errors have their HTTP status */
        REQUEST_EXTJS, /* /api2/extjs: the status is always 200, `success` is 0 or 1 */
} RequestFormat;

/* The body of an answer that is produced while it is sent. */
typedef struct RequestStream {
        /* The number of bytes; 0: the end; -EAGAIN: none until request_wake_stream(); other errors abort the answer. */
        ssize_t (*read)(void *userdata, char *buf, size_t size);
        /* Called once: all is sent, the client is gone, or the daemon stops. The request is valid until then. */
        void (*end)(void *userdata);
        void *userdata;
        uint64_t length; /* 0: unknown */
        bool is_endless; /* a stop of the daemon does not wait for it */
} RequestStream;

struct Request {
        unsigned n_refs;
        Core *core;
        char *method, *target;
        RequestFormat format;
        const Route *route;
        Params params;
        const char *user;      /* "ann@pve" or "ann@pve!token", never freed; NULL: anonymous */
        const char *from_node; /* the node that forwarded it, "" if it is unknown; NULL: a local request */
        const char *to_node;   /* the node it is forwarded to, or NULL; borrowed from params */
        char *node_copy;       /* what from_node points to: the request may outlive its connection */
        char allow[64];        /* for a 405 */
        Upload *upload;        /* of a ROUTE_UPLOAD request; owned */
        StrBuf input;          /* the body as received */
        int stream_fd;         /* the client's socket, of a ROUTE_HERE request for another node; else -EBADF */
        char stream_token[STREAM_TOKEN_SIZE];
        bool is_https;                      /* it came through the port for users */
        char address[REQUEST_ADDRESS_SIZE]; /* of the client, numeric; "" on the Unix socket */
        uint64_t begun_usec;
        json_object *disk_rights; /* {volume id: enum disk_right}: disk_owners_find(); or NULL */
        bool is_internal;         /* core asks its own node: see router_fn in core/nodes/everywhere.h */
        reply_fn on_reply;        /* gets the answer to an internal request, with `userdata`, instead of a body */

        bool is_dispatched; /* the handler was called: the answer drops a reference */
        bool is_done;       /* it has its answer: */
        int status;
        char *body; /* owned until taken */
        size_t body_len;
        bool is_raw;          /* the body is not in the API's envelope */
        StrList headers;      /* of the answer: name, value, name, … */
        RequestStream stream; /* instead of the body, if `read` is set */

        /* The transport's; NULL if there is none, or the client is gone. */
        const char *(*get_header)(void *userdata, const char *name);
        void (*on_wake)(void *userdata);
        void (*on_done)(Request *r, void *userdata); /* called when it has its answer; or NULL */
        void *userdata;
};

int request_new(Request **ret, Core *core, const char *method, const char *target);
Request *request_ref(Request *r);
Request *request_unref(Request *r); /* takes NULL, returns NULL */
DEFINE_CLEANUP(Request *, request_unref)

/* Finds the route and reads path and query, before the body arrives. A refused request is answered (is_done). */
void request_begin(Request *r);
/* A piece of the body. If the body gets too large the request is refused, with -EFBIG. */
int request_feed(Request *r, const char *data, size_t len);
/* Forwards a request whose body is read from `fd`, which is taken; the other node's answer becomes the request's. */
void request_pass_on_stream(Request *r, const char *content_type, int fd, uint64_t length);
/* A link_fn whose userdata is the Request: the other node's answer becomes its answer. */
void request_on_passed_on(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err);
/* The body is complete: reads it, checks the parameters against the route and calls the handler. */
void request_dispatch(Request *r, const char *content_type);

/* Starts the job of the request's route, which answers the request. */
void request_begin_job(Request *r);

/* Every answer goes through here. Takes `body`. */
void request_finish(Request *r, int status, char *body, size_t len);
size_t request_get_body_max(const Request *r);
/* Sets r->user to a copy that lasts as long as the daemon, so only use it for authenticated names. */
int request_set_user(Request *r, const char *name);
/* A header of the request. Borrowed until the event loop runs; NULL: there is none, or the client is gone. */
const char *request_header(const Request *r, const char *name);

/* --- for handlers: the parameters, checked */
static inline const char *request_get(const Request *r, const char *name)
{
        return params_get(&r->params, name);
}
/*
 * The volume's name without its storage, from the parameter `volume`: VOLNAME or STOREID:VOLNAME. Borrowed. NULL with
 * `err` if it names another storage or has a part like `..`.
 */
const char *request_get_volname(const Request *r, struct storaged_error *err);

/* --- for handlers: the answer; each at most once */
void request_reply(Request *r, json_object *data);      /* borrowed; NULL: null */
void request_reply_take(Request *r, json_object *data); /* takes the reference; NULL means out of memory */
void request_reply_list(Request *r, json_object *data, uint64_t total); /* the same with "total" */
/* For long answers: JSON text, which is freed; with "total" unless that is NULL. */
void request_reply_written(Request *r, StrBuf *b);
void request_reply_rows(Request *r, StrBuf *b, const uint64_t *total);
/* [{KEY: name}, …] for each name up to NULL: the index of a path. */
void request_reply_index(Request *r, const char *key, const char *const *names);
void request_fail(Request *r, int code, const struct storaged_error *err); /* `code` counts if err has none */
void request_fail_status(Request *r, int status, const char *param, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
/* A reply_fn whose userdata is the Request. */
void request_on_reply(void *userdata, const Reply *reply, const struct storaged_error *err);

/* --- for handlers: answers without the envelope (request-raw.c) */
/* Adds a header to the answer that follows. -EINVAL if it has control characters. */
int request_add_header(Request *r, const char *name, const char *value);
void request_reply_raw(Request *r, int status, const char *content_type, const void *data, size_t len);
/* Browsers save the answer that follows under this name, which must have passed http_normalize_filename(). */
void request_name_attachment(Request *r, const char *name);
void request_reply_log_file(Request *r, const char *text, size_t len);
/* Adds `etag`, which includes its quotes, to the answer. True: the client has that version and was answered 304. */
bool request_is_unchanged(Request *r, const char *etag);
void request_reply_stream(Request *r, const char *content_type, const RequestStream *stream);
/* The stream has data again, or has ended. It is read later, from the event loop. */
void request_wake_stream(Request *r);
/* Streams a local file, or a non-blocking pipe or socket. Takes `fd`. `length` 0: unknown. */
void request_reply_fd(Request *r, const char *content_type, int fd, uint64_t length);
/* The transport is done with the request, which core may still work on. Ends its stream. */
void request_detach(Request *r);

/* 0 if `node` is this node. -ENOENT: not in this cluster; -EOPNOTSUPP: another node; both with `err`. */
int request_check_node(const Request *r, const char *param, const char *node, struct storaged_error *err);

/* The HTTP status for an error code. */
int request_status_of(int code);
/* The body of an error answer. The caller frees it; NULL if out of memory. */
char *request_error_body(RequestFormat format, int status, const struct storaged_error *err, size_t *ret_len);
