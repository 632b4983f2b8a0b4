/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What a node has last published: the volumes that its running guests use without a lease
 * (modules/guest/publish-running.c). While the node is a member and its storaged is silent, that record answers for it.
 */
#include "core/job/background-task.h"

/* Whether the node has let a question time out, and has not answered since. Asking it would only cost time. */
bool running_is_late(const Core *c, const char *node);
/*
 * Returns the published guests of a node that has failed to answer with `error`, as a new reference in the JSON form of
 * wire/guest.h. Returns NULL if no record can stand in for the answer.
 */
json_object *job_running_stand_in(Job *j, const char *node, int error);
/*
 * Tells whether one of the guests uses a volume with this file name, on any storage. With `with_others`, mounts and
 * other processes count, too.
 */
bool running_has_name(json_object *guests, const char *volume, bool with_others);
/* Appends the other online nodes that have published a guest on this volume. Unreadable records are left out. */
int job_running_find_nodes(Job *j, const char *volume, StrList *ret, struct storaged_error *err);

/* Keeps the records in memory on clusterfs, so that a start does not read one for each node. */
extern const BackgroundTask running_records_background_task;
