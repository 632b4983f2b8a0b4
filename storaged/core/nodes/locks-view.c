/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Locks of the whole cluster: each node reports the locks that it holds or waits for, and all reports of one lock
 * become one row. A lock that no node reports as its own belongs to another program, or to a node that does not answer.
 */
#include "core/nodes/locks-view.h"

#include <errno.h>
#include <stdlib.h>

#include "base/message.h"
#include "cluster/lock.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "wire/json.h"

/* The row of the same lock. A lock of a storage that only one node has is never the same as another node's. */
static json_object *find_row(json_object *rows, json_object *like)
{
        for (size_t i = 0; i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                if (str_eq(json_get_string(row, "name"), json_get_string(like, "name")) &&
                    !json_get_bool(row, "local", false) && !json_get_bool(like, "local", false))
                        return row;
        }
        return NULL;
}

static int merge_row(json_object *rows, json_object *more)
{
        json_object *row = find_row(rows, more), *holder;
        uint64_t n_waiting;
        int r = 0;

        if (!row)
                return json_object_array_add(rows, json_object_get(more));
        n_waiting = json_get_uint(row, "waiting", 0) + json_get_uint(more, "waiting", 0);
        holder = json_get_string(more, "node") ? more : NULL;
        if (holder) {
                r = json_add_string(row, "node", json_get_string(holder, "node"));
                if (r >= 0)
                        r = json_add_string(row, "reason", json_get_string(holder, "reason"));
                if (r >= 0)
                        r = json_add_uint(row, "held_for", json_get_uint(holder, "held_for", 0));
        }
        return r < 0 ? r : json_add_uint(row, "waiting", n_waiting);
}

int job_list_cluster_locks(Job *j, json_object **ret, struct storaged_error *err)
{
        EverywhereCall call = { .method = "GET", .path = "/locks" };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = job_ask(j, &call, &answers, err);

        if (r == -ECANCELED)
                return r;
        *ret = json_object_new_array();
        r = *ret ? 0 : -ENOMEM;
        for (size_t i = 0; i < answers.n; i++) { /* of a node that does not answer, nothing is known */
                json_object *rows = answers.items[i].data;
                size_t n = json_object_is_type(rows, json_type_array) ? json_object_array_length(rows) : 0;

                for (size_t k = 0; k < n && r >= 0; k++)
                        r = merge_row(*ret, json_object_array_get_idx(rows, k));
        }
        return r < 0 ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}
