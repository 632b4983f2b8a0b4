/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Builds lists with rows from all nodes. A node that does not answer can't hold up such a list. */
#include "cluster/membership.h"
#include "core/core.h"

/* A node's last answer. */
typedef struct Gathered {
        json_object *data;         /* NULL if the node has never answered */
        uint64_t usec;             /* when the answer arrived, on CLOCK_MONOTONIC */
        struct storaged_error err; /* why there is no newer answer; the code is 0 if the answer is current */
} Gathered;

typedef struct GatherSpec {
        const char *path; /* the path after /nodes/{node}, which is requested as root@pam */
        json_type type;   /* the JSON type that an answer must have */
        int (*add_rows)(json_object *rows, const Core *c, const Member *m, const Gathered *answer);
} GatherSpec;

int gather_new(Gather **ret, Core *c);
Gather *gather_free(Gather *g);

/*
 * Sends each request in `specs` to the nodes, and replies with one array of all resulting rows. `specs` must be static,
 * and end with an entry whose path is NULL.
 */
void gather_query(Core *c, const GatherSpec *specs, reply_fn fn, void *userdata);
/* The same for a job. *ret is a new reference to the array. */
int job_gather(Job *j, const GatherSpec *specs, json_object **ret, struct storaged_error *err);
