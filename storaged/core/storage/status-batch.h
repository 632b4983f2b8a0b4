/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gets the status of many storages of a pooled type with one call to one worker. */
#include "core/storage/storage.h"
#include "host/shared-pool.h"

typedef struct Survey Survey;

/* One storage; embedded in its owner, who fills in the first part. */
typedef struct SurveyEntry {
        json_object *start; /* storage_start_args(); borrowed */
        /* `status` is the worker's reply, borrowed. NULL: there is none, so ask this storage alone. */
        void (*done)(void *userdata, json_object *status);
        void *userdata;

        Survey *survey; /* NULL: not waiting for an answer */
        TAILQ_ENTRY(SurveyEntry) link;
        int index; /* in the running call; -1: not sent yet */
} SurveyEntry;

/* The survey for this type in `*list`, which is added if necessary. NULL: out of memory. */
Survey *survey_get(Survey **list, Core *c, SharedPool *shared_pool, const Type *type);
/* All entries must have been answered or cancelled. */
void status_batch_free_all(Survey **list);

/* True: `done` is called later. False: the survey is held up, or `s` is NULL. */
bool status_batch_add(Survey *s, SurveyEntry *e);
/* Returns whether the entry was waiting. Its `done` is not called. */
bool status_batch_cancel(SurveyEntry *e);
