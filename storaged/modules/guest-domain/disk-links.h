/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lets libvirt's guests open their qcow2 volumes on LVM through links (wire/image/layer-link.h), so that a snapshot
 * needs no pause. The stored definition has the links only while the guest runs on them.
 */
#include "core/job/background-task.h"

/* Returns whether a guest may keep its links outside a change of snapshots. Each node has to understand them. */
bool disk_links_may_stay(const Core *c);
/* Starts the defined guest on links. */
int job_disk_links_start_domain(Job *j, const char *name, struct storaged_error *err);
/*
 * Makes `link` lead to the top layer of the active volume. `below` has the paths that the definition lists for the
 * lower layers, separated by commas, or is NULL.
 */
int job_disk_links_prepare(Job *j, const char *volid, const char *link, const char *below, struct storaged_error *err);
/* Corrects the guest's stored definition in the background, if its links differ from those of the running guest. */
void disk_links_follow_soon(Core *c, const char *name);

/* Calls disk_links_follow_soon() for the definitions that have changed. */
extern const BackgroundTask disk_links_background_task;
