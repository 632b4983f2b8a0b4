/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * One step of a separation. The journal notes that it begins, calls it, and notes that it is done. After a crash it is
 * called again, so `run` and `undo` must be idempotent, and `undo` must cope with a step that ran only in part.
 */
#include "core/job/job.h"

typedef struct Separation {
        const char *node;     /* the node that leaves */
        const char *storage;  /* its dedicated storage */
        json_object *notes;   /* what steps have to remember; saved with the journal, and copied to the node */
        char found[512];      /* the running step may say here what it found, in one sentence */
        json_object *journal; /* owns the above; see journal.h */
        json_object *request; /* the parameters of the running command, see separate.h; NULL on the node */
        bool is_alone;        /* this is the node, which is leaving: only its own copy of the journal is written */
} Separation;

typedef int (*separate_step_fn)(Job *j, Separation *s, struct storaged_error *err);

typedef struct SeparateStep {
        const char *name;  /* unique; NULL ends a table */
        const char *title; /* for the plan: "Take the node's vote" */
        separate_step_fn run;
        separate_step_fn undo; /* NULL: there is nothing to undo */
        bool is_on_node;       /* it runs on the node that leaves; else on one that stays */
} SeparateStep;

/* Saves the journal now. Call it after noting what `undo` needs, before changing it. Not for is_on_node steps. */
int separation_save(Job *j, Separation *s, struct storaged_error *err);
