/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Remembers when the name of a logical volume was last given up. After the loss of the original LUN, only this shows
 * that a disk in a copy is not the one that has its name now.
 */
#include "core/job/background-task.h"

/* Reads the record. A missing or damaged one counts as empty. */
int job_freed_names_read(Job *j, json_object **ret, struct storaged_error *err);
/* Returns when the volume was freed or renamed, in seconds since 1970, or 0. */
uint64_t freed_names_get_time(json_object *record, const char *vg, const char *volume);

extern const BackgroundTask freed_names_background_task;
