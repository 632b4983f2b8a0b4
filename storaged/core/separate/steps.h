/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The order of all steps, and how one is run and undone under the journal. */
#include "core/separate/journal.h"
#include "core/separate/separate.h"

typedef struct StepPlace {
        const SeparateStep *step;
        enum separate_phase phase;
        bool is_repeated; /* its command runs it again even if it is done, because its result may be outdated */
        bool is_final;    /* it can't be undone */
        bool is_alone;    /* the node runs it by itself */
} StepPlace;

extern const char *const separate_phases[];

/* False after the last one. */
bool step_at(size_t index, StepPlace *ret);
/* The node's side of a step with is_on_node. */
int step_work(Job *j, void *args, json_object **ret, struct storaged_error *err);
/* Runs the steps of that phase and of this side, and notes how the command has ended. */
int steps_run(Job *j, Separation *s, enum separate_phase phase, struct storaged_error *err);
/* The first step of this side that is not done; false: there is none. */
bool steps_find_next(const Separation *s, StepPlace *ret);
/* `s` NULL: for the plan. */
json_object *steps_to_json(const Separation *s);
