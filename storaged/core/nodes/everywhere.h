/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Asks several nodes the same question at once. To ask one node, see core/nodes/node-call.h. */
#include "core/core.h"

typedef struct NodeAnswer {
        char node[256];
        bool is_local;
        json_object *data;         /* NULL: see err */
        uint64_t usec;             /* when it came, CLOCK_REALTIME */
        struct storaged_error err; /* -ETIMEDOUT: the node is silent; -ETIME: something did not answer the node */
        /* The error code that the node itself had, which `err` has only roughly. 0 if it is unknown. */
        int own_code;
} NodeAnswer;

/* `answers` is borrowed, and in the order of the nodes. */
typedef void (*everywhere_fn)(void *userdata, const NodeAnswer *answers, size_t n);

typedef struct EverywhereCall {
        const char *const *nodes;  /* ends with NULL; NULL: all members */
        const char *method, *path; /* path: follows /nodes/{node}; percent-encoded */
        const char *form;          /* name=value&…, or NULL */
        const char *user;          /* NULL: root@pam */
        /* This node's answer, if it differs from what the route would answer; NULL: the route is called. */
        void (*here)(Core *c, void *here_data, reply_fn fn, void *userdata);
        void *here_data;
        everywhere_fn fn; /* called once, maybe before everywhere_ask() returns */
        void *userdata;
        bool tries_offline; /* also asks members that Corosync does not see */
        bool keeps_text;    /* for long answers: data that arrives as JSON text becomes a string, unchecked */
} EverywhereCall;

/*
 * How this node asks itself: the API's function that passes a request to its route. `target` is
 * /api2/json/nodes/localhost/…. The handler sees the user, but no permission is checked and nothing is hidden, because
 * the request that started the work was checked. Errors keep their code and text. fn is called once, maybe before the
 * router returns.
 */
typedef void (*router_fn)(Core *c, const EverywhereCall *call, const char *target, reply_fn fn, void *userdata);
void everywhere_set_router(router_fn router);
/* The error code that an HTTP status of a node's answer stands for. */
int everywhere_code_of_status(int status);

/* Copies everything but here_data. -ENOMEM: fn is not called. */
int everywhere_ask(Core *c, const EverywhereCall *call);
/* Appends the value of a form or query, percent-encoded. */
void everywhere_encode(StrBuf *b, const char *text);
/* Appends "name=value", encoded, after "&" if it is not the first. */
void everywhere_add_param(StrBuf *b, const char *name, const char *value);
/* The reason in the body of an error answer; borrowed, or NULL. */
const char *everywhere_get_reason(json_object *refusal);

/* --- for jobs */

typedef struct Answers {
        NodeAnswer *items;
        size_t n;
} Answers;
void answers_deinit(Answers *a);
/*
 * Waits for all answers; `fn` and `userdata` of the call are unused. Returns the error of the first node that failed,
 * or 0; *ret has the answers in both cases. Even a stopped task waits, unless the method is GET, because the nodes may
 * be changing something.
 */
int job_ask(Job *j, const EverywhereCall *ask, Answers *ret, struct storaged_error *err);
