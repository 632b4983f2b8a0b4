/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One HTTP request and its answer over a Unix socket. */
#include <stdint.h>

#include <storaged/error.h>

#include "base/str.h"

/* The body of a request: text, the content of a file, text. */
typedef struct ExchangeBody {
        StrBuf before, after;
        int file_fd;      /* read from its position; -1: none. Borrowed */
        const char *path; /* of the file, for errors */
        uint64_t size;    /* of the file */
} ExchangeBody;

#define EXCHANGE_BODY_INIT (ExchangeBody){ .file_fd = -1 }

void exchange_body_deinit(ExchangeBody *b);

typedef struct Exchange {
        const char *address; /* of the socket; at most 107 bytes */
        int interrupt_fd;    /* ends the exchange with -EINTR when readable; -1: none. Borrowed */
        const char *method, *target;
        const char *content_type; /* of the body, or NULL */
        const ExchangeBody *body; /* or NULL */
        void (*take)(void *userdata, const char *data, size_t len);
        void *userdata;
        void (*sent)(void *userdata, uint64_t done, uint64_t total); /* of the file; or NULL */
        void *sent_userdata;
} Exchange;

/*
 * Sends the request and passes the body of the answer to `take`. The errno of connect(); -EINTR; -EPROTO: the answer is
 * not HTTP or incomplete; -EIO: can't read the file (err->param is "file").
 */
int exchange_run(const Exchange *x, int *ret_status, struct storaged_error *err);
