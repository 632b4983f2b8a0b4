/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The route table: one row for each method and path, with its parameters. The checks, the dispatcher and GET /schema
 * all use these rows.
 */
#include <stdbool.h>

#include <json-c/json.h>
#include <storaged/error.h>

#include "api/params.h"
#include "api/permission.h"

enum {
        ROUTE_ANY_PROPERTY =
                1 << 0,        /* also takes parameters that are not in the table; the handler or core checks them */
        ROUTE_UPLOAD = 1 << 1, /* the body is multipart/form-data with a file, which is stored while it arrives */
        ROUTE_HERE = 1 << 2,   /* a parameter names a socket on this machine; needs a bridge if another node answers */
        ROUTE_SINK = 1 << 3,   /* the body is passed to whoever waits for {token}, while it arrives; for nodes only */
        ROUTE_ETAG = 1 << 12,  /* a long answer that rarely changes: a client that has it gets 304 */
        ROUTE_POLL = 1 << 4,   /* only waits for news, so it can be cut short and repeated */
        ROUTE_NO_TOKEN = 1 << 8, /* API tokens are refused */
        ROUTE_BYTES = 1 << 10,   /* the body is data for the handler, in Request.input */
        ROUTE_LARGE = 1 << 13,   /* root's body may have REQUEST_LARGE_BODY_MAX */
        ROUTE_RELAY = 1 << 11,   /* is never forwarded: the handler deals with Request.to_node */
};

struct Job;

/*
 * Answers a request in a job, which may wait. The request and its parameters live as long as the job, so nothing has to
 * be copied. The job continues if the client disconnects; request_header() then returns NULL.
 */
typedef struct RouteJob {
        const char *name; /* as in JobSpec */
        /*
         * The job's object: a fixed text, or "{NAME}" for the value of that parameter ("" if it is absent). NULL: this
         * node's name. `run` can set a computed name or id with job_rename().
         */
        const char *id;
        /*
         * *ret, the text of job_get_text() or the error is the answer, unless the function has answered earlier. It
         * does so with job_become_task(), or with a request_reply*() function if the answer has a total or is not JSON.
         * It must not pass the request to code that answers it later.
         */
        int (*run)(struct Job *j, Request *r, json_object **ret, struct storaged_error *err);
} RouteJob;

typedef struct Route {
        const char *method;
        /* Below /api2/json, as /nodes/{node}/storage. {volume} may contain slashes; only a word may follow it. */
        const char *path;
        const ParamSpec *params; /* without those in the path; ends with name NULL; or NULL */
        unsigned flags;
        int op; /* which operation, if one handler serves several rows */
        Permission permission;
        const char *description;
        /* Must not wait. If the row also has a job, the handler either answers or calls request_begin_job(). */
        void (*handler)(Request *r);
        RouteJob job;
} Route;

/* Iterates over all rows. */
typedef struct RouteIterator {
        size_t table, row;
} RouteIterator;

#define ROUTE_ITERATOR_INIT (RouteIterator){ 0 }

/* NULL at the end. */
const Route *route_next(RouteIterator *i);

/* The parameters that paths have in braces; ends with name NULL. */
const ParamSpec *route_get_path_params(void);

/* -EINVAL if a row has no valid permission. */
int routes_verify(struct storaged_error *err);

typedef struct RouteMatch {
        const Route *route;
        char allow[64]; /* the methods of this path, for a 405: "GET, POST" */
} RouteMatch;

/*
 * Finds the row for an encoded path such as "/storage/x", and adds the parts in braces to `params`, decoded and
 * checked. HEAD is treated as GET. -ENOENT: no such path; -EOPNOTSUPP: the path does not have this method, `allow` is
 * set; -EINVAL: a part of the path is invalid; -ENOSYS: unknown method.
 */
int route_find(const char *method, Slice path, Params *params, RouteMatch *ret, struct storaged_error *err);

/* The row as GET /schema shows it. New reference, or NULL if out of memory. */
json_object *route_to_json(const Route *route);
