/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lists unfinished operations, based on the records that they have stored. A kind of record that represents such an
 * operation sets `work` and `describe` in its definition (record-kinds.c). modules/health/doctor/work-list.c combines
 * the lists of all nodes.
 */
#include "core/job/record.h"

enum work_state {
        WORK_PENDING, /* storaged is working on the operation, or will retry it by itself */
        WORK_RUNNING, /* the operation's task is running, according to its state file */
        WORK_WAITING, /* the work waits for the administrator's next command, as planned */
        WORK_STOPPED, /* the operation has failed or was interrupted */
        WORK_DAMAGED,
        WORK_UNKNOWN, /* the node that runs the operation can't be asked */
};

typedef struct Work {
        char *kind, *object, *node, *step;
        enum work_state state;
        int64_t since;
        char *upid, *error;
        char *resume, *undo; /* the commands that continue and undo the work */
} Work;

typedef struct WorkList {
        Work *items;
        size_t n, size;
} WorkList;

/* Frees a list. */
void work_list_deinit(WorkList *list);
/*
 * Appends a copy of `work`, unless the list already has an entry with the same kind, object and node. In the commands
 * `resume` and `undo`, {name} stands for the object that the operation works on. Returns 0 or -ENOMEM.
 */
int work_list_add(WorkList *list, const Work *work);
/*
 * Appends the unfinished operations that another node has sent as a JSON array. Invalid entries are skipped. Returns 0
 * or -ENOMEM.
 */
int work_list_parse(WorkList *list, json_object *rows);
/* Returns the list as a new JSON array, or NULL if memory is short. */
json_object *work_list_to_json(const WorkList *list);
/*
 * Appends the unfinished operations whose state files are in the directory that `place` selects. Operations from
 * node-local files are attributed to the node `here`. This call blocks.
 */
int work_list_load(WorkList *list, const Paths *p, enum record_place place, const char *here,
                   struct storaged_error *err);

/*
 * --- helpers for the callback RecordKind.describe, which turns a state file into an entry of the list of unfinished
 * operations. Its argument `work` already has the type of operation, and the name and modification time of the state
 * file.
 */

/* Borrows a string of the record for a member of Work. work_list_add() copies it. */
#define WORK_TEXT(record, key) ((char *) json_get_string(record, key))
/* Sets the task, error, state and start time of `w` from an operation's state file that names the operation's task. */
void work_take_task(json_object *record, Work *w);
