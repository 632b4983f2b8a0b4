/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Each node publishes a record of the volumes that its running guests use without a lease
 * (modules/guest-domain/publish-running.c). If the node is still a cluster member but its storaged does not answer,
 * these functions use that record instead.
 */
#include "core/job/background-task.h"

/*
 * Returns whether a request to the node has timed out, and the node has not answered since. Asking again would only
 * waste time.
 */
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

/*
 * Keeps the nodes' records of running guests cached when they are on clusterfs, so that starting a guest does not read
 * one file per node.
 */
extern const BackgroundTask running_records_background_task;
