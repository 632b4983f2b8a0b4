/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lists unfinished operations, based on the records that they have stored. A kind of record that represents such an
 * operation sets `work` and `describe` in its definition (record-kinds.c). modules/health/doctor/work-list.c combines
 * the lists of all nodes.
 */
#include "core/job/record.h"

enum work_state {
        WORK_PENDING, /* storaged is working on it, or will retry by itself */
        WORK_RUNNING, /* its task runs, as far as the record knows */
        WORK_WAITING, /* the work waits for the administrator's next command, as planned */
        WORK_STOPPED, /* it has failed or was interrupted */
        WORK_DAMAGED,
        WORK_UNKNOWN, /* its node can't be asked */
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
 * Appends a copy, unless the list has work of that kind on that object and node. In the commands, {name} stands for the
 * object. 0 or -ENOMEM.
 */
int work_list_add(WorkList *list, const Work *work);
/* Appends the rows that another node has sent; those that make no sense are left out. 0 or -ENOMEM. */
int work_list_parse(WorkList *list, json_object *rows);
/* Returns the list as a new JSON array, or NULL if memory is short. */
json_object *work_list_to_json(const WorkList *list);
/* Appends the work that the records in one place describe. Local records belong to the node `here`. Blocks. */
int work_list_load(WorkList *list, const Paths *p, enum record_place place, const char *here,
                   struct storaged_error *err);

/*
 * --- helpers for RecordKind.describe. That callback's argument `work` is prefilled with the kind, the record's name,
 * and the file's time.
 */

/* Borrows a string of the record for a member of Work. work_list_add() copies it. */
#define WORK_TEXT(record, key) ((char *) json_get_string(record, key))
/* Sets the task, error, state and start time of `w` from a record that names its task. */
void work_take_task(json_object *record, Work *w);
