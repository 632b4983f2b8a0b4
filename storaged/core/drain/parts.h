/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the files of this room. */
#include <errno.h>

#include "base/clock.h"
#include "core/drain/drain.h"
#include "core/move/move.h"
#include "core/storage/limit.h"
#include "wire/json-rows.h"

typedef struct Drain {
        json_object *record;        /* the request; once it runs also "state", "node", "upid", "error"? */
        const char *storage, *user; /* borrowed from the record */
        bool is_begun;              /* the record exists, so kept old volumes are the drain's own */
        Limit *limit;
        MoveSurvey *survey; /* only within drain_plan(). Each move asks the guests again */
        uint64_t round;     /* likewise; tells this plan from others */
        unsigned n_moved, n_deleted;
        uint64_t moved_bytes;
        struct storaged_error failure; /* of the last move that failed */
} Drain;

static inline bool drain_wants(const Drain *d, const char *option)
{
        return json_object_get_boolean(json_get(d->record, option));
}

/* --- record.c: all changes are made under a lock */

/* *ret NULL: there is none. */
int drain_read(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
/* Appends all readable records. */
int drain_read_all(Job *j, json_object *records, struct storaged_error *err);
/* Makes this task the owner. -ESRCH: the record no longer belongs to the task `previous` (NULL: now there is one). */
int drain_claim(Job *j, Drain *d, const char *previous, struct storaged_error *err);
/* These fail with -ESRCH if the drain was undone or taken over. */
int drain_check_owner(Job *j, const Drain *d, struct storaged_error *err);
int drain_save(Job *j, const Drain *d, struct storaged_error *err);
/* Disables the storage and removes the record. */
int drain_finish(Job *j, const Drain *d, struct storaged_error *err);
/* Enables the storage and removes the record, whoever owns it. */
int drain_reopen(Job *j, const Drain *d, struct storaged_error *err);

/* --- plan.c */

/*
 * {"blocked": [item with "code", "reason", "remedy"], "moves": [item with "target", "format"?, "method"?], "old":
 * [item]}. An item is {"volid", "node", "size", "vmid"?, "template"?: its name if it is one, "base"?: that of its
 * template}. A blocked item with "guest" is something else that this guest needs; one with neither that nor "volid"
 * stands for all volumes of the node.
 */
int drain_plan(Job *j, const Drain *d, json_object **ret, struct storaged_error *err);

/* --- stranded.c: appends blocked items for what guests need from the storage on that node, and no move would take */
int drain_find_stranded(Job *j, const Drain *d, const char *node, json_object *listed, json_object *blocked,
                        struct storaged_error *err);

/* --- moves.c: tries each move once. One that fails only sets d->failure. */
int drain_run_moves(Job *j, Drain *d, json_object *moves, struct storaged_error *err);

/* --- node.c: the same calls for this node and for others */

/* Whether the error means that a node did not answer. */
bool drain_is_unreachable(const Core *c, const char *node, int code);
int drain_list(Job *j, const Drain *d, const char *node, json_object **ret, struct storaged_error *err);
/* The row of job_move_plan(). */
int drain_try_move(Job *j, const Drain *d, json_object *item, const char *target, json_object **ret,
                   struct storaged_error *err);
/* Adds "upid" to the item. */
int drain_start_move(Job *j, const Drain *d, json_object *item, uint64_t kib, struct storaged_error *err);
int drain_delete_old(Job *j, const Drain *d, json_object *item, struct storaged_error *err);
/* `task`: an object with "node" and "upid". */
int drain_task_status(Job *j, json_object *task, json_object **ret, struct storaged_error *err);
int drain_task_limit(Job *j, const Drain *d, json_object *task, uint64_t kib, struct storaged_error *err);
/* Waits until it has ended, or can't be reached. */
void drain_task_stop(Job *j, json_object *task);
