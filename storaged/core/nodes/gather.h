/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists with rows from all nodes, which a node that does not answer can't hold up. */
#include "cluster/membership.h"
#include "core/core.h"

/* A node's last answer. */
typedef struct Gathered {
        json_object *data;         /* NULL: it has never answered */
        uint64_t usec;             /* when that arrived, CLOCK_MONOTONIC */
        struct storaged_error err; /* why there is no newer one; code 0: it is current */
} Gathered;

typedef struct GatherSpec {
        const char *path; /* follows /nodes/{node}; asked as root@pam */
        json_type type;   /* of the answer */
        int (*add_rows)(json_object *rows, const Core *c, const Member *m, const Gathered *answer);
} GatherSpec;

int gather_new(Gather **ret, Core *c);
Gather *gather_free(Gather *g);

/* Reply: an array with the rows of each spec for each node. `specs` is static, and ends with path NULL. */
void gather_query(Core *c, const GatherSpec *specs, reply_fn fn, void *userdata);
