/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Requests to the daemon's API over its Unix socket. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>
#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "base/str.h"
#include "cli/upload.h"

typedef struct Client Client;

typedef struct Request {
        const char *method;   /* GET, POST, PUT, DELETE */
        const char *path;     /* below /api2/json, encoded, without a query */
        const StrBuf *params; /* from client_add_param(): becomes the query or the body; or NULL */
        const Upload *upload; /* or NULL */
        bool wants_text;      /* don't parse the body of a successful answer */
        /* With wants_text: sees the body whenever it has grown, and may remove parts of it; or NULL. */
        void (*consume)(void *userdata, StrBuf *body);
        void *userdata;
} Request;

typedef struct Answer {
        long status;         /* HTTP status */
        json_object *body;   /* owned */
        json_object *data;   /* borrowed from body */
        const char *message; /* borrowed, or NULL */
        json_object *errors; /* borrowed, or NULL */
        char *text;          /* with wants_text: the body; owned */
        size_t text_len;
} Answer;

#define ANSWER_INIT (Answer){ 0 }

void answer_deinit(Answer *a);
/* Fills data, message and errors from `body`. */
void answer_read(Answer *a);

int client_new(Client **ret, const char *socket);
Client *client_free(Client *c);
DEFINE_CLEANUP(Client *, client_free)

/* A request ends with -EINTR when `fd` becomes readable; -1: none. Borrowed. */
void client_set_interrupt(Client *c, int fd);

/*
 * Sends a request and waits for the answer, which may have any status. The errno of connect() if there is no daemon;
 * -EINTR; -EPROTO: the other end is not storaged; all with `err`.
 */
int client_call(Client *c, const Request *rq, Answer *ret, struct storaged_error *err);

/* Appends name=value, percent-encoded, after an & if necessary. */
void client_add_param(StrBuf *params, const char *name, const char *value);
/* Appends part of a path. Unreserved characters and those in `keep` are not encoded. */
void client_add_encoded(StrBuf *b, const char *s, const char *keep);
