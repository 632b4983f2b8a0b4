/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An HTTP/1.1 response, parsed piece by piece: the status, and the body without its framing. Pure; fuzzed. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/cleanup.h>

#define HTTP_HEAD_MAX (32u << 10)

typedef enum HttpAnswerState {
        HTTP_ANSWER_HEAD,
        HTTP_ANSWER_LENGTH,     /* body of known length */
        HTTP_ANSWER_UNTIL_END,  /* body up to the end of the connection */
        HTTP_ANSWER_CHUNK_SIZE, /* chunked: the line with the size of a chunk */
        HTTP_ANSWER_CHUNK,
        HTTP_ANSWER_CHUNK_END, /* the line break after it */
        HTTP_ANSWER_TRAILER,
        HTTP_ANSWER_DONE,
} HttpAnswerState;

typedef struct HttpAnswer {
        HttpAnswerState state;
        int status;       /* 0 until the head is complete */
        bool has_no_body; /* set by the caller: the response to a HEAD request */
        uint64_t left;    /* bytes left of the body or of this chunk */
        char *line;       /* what was received of the head or of the current line of the framing */
        size_t line_len;
} HttpAnswer;

#define HTTP_ANSWER_INIT (HttpAnswer){ 0 }

void http_answer_deinit(HttpAnswer *a);
/*
 * Parses the next bytes, at most up to the end of the first piece of the body. *ret_used is how many it took: call it
 * again with the rest. *ret_body and *ret_len are that piece, inside `data`; length 0: none yet. In the state DONE it
 * takes nothing. -EPROTO: malformed, or not HTTP/1.x; -EMSGSIZE: the head exceeds HTTP_HEAD_MAX; -ENOMEM.
 */
int http_answer_feed(HttpAnswer *a, const char *data, size_t len, size_t *ret_used, const char **ret_body,
                     size_t *ret_len);
/* Call this when the connection has ended. True if the response is complete. */
bool http_answer_end(HttpAnswer *a);
