/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Restores lost records of fences, retries failed fences, and informs DLM. upkeep.c schedules this work. */
#include "modules/fencing/fencing-state.h"

/*
 * Finds the fences that the node `self` made without a majority, and that have vanished from the record of fences
 * between the readings `before` and `after`. Appends their entries to the array *dropped, which is created if
 * necessary. Each entry gets the member "node".
 */
void follow_up_find_dropped(const char *self, json_object *before, json_object *after, json_object **dropped);
/* Puts a lost entry back into the record of fences, if a storage confirms that it still refuses the node. */
int job_follow_up_restore(Job *j, json_object *entry, struct storaged_error *err);

/* Whether this node is the one that checks and repeats the fence of `node`. */
bool follow_up_is_keeper(const Core *c, const FencingState *fencing_state, const char *node);
/* Appends the storages that have lost the node's fence, or that were added after it and don't have it yet. */
void follow_up_list_due(const Core *c, const FencingState *fencing_state, const char *node, StrList *ret);
bool follow_up_has_due(const Core *c, const FencingState *fencing_state, const char *node);
/* Whether this node has to repeat the fence of `node`. */
bool follow_up_is_retry_due(const Core *c, const FencingState *fencing_state, const char *node);

/* Whether dlm_controld runs on this node. */
bool dlm_wait_is_possible(const Core *c);
/*
 * Ends DLM's wait for the fencing of nodes that are fenced, or that were removed while they held no lock. Returns for
 * how many nodes DLM was waiting.
 */
int job_dlm_wait_end(Job *j, struct storaged_error *err);
