/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Looks after this node's devices that `pvmove` on another node has missed (decision 0123): pauses their guests, and
 * repairs the volumes when the move has ended. `rows` are those of the plugin's action stray-list.
 */
#include "core/job/job.h"

/*
 * Pauses the guests, and marks the rows whose volume may be repaired by itself. Call it before the rows are published.
 * `published` are the rows that this node has published before.
 */
void job_missed_pause(Job *j, const char *storage, json_object *rows, json_object *published);
/* Begins the repairs that are due. Call it after the rows were published. */
void job_missed_repair(Job *j, const char *storage, json_object *rows);
