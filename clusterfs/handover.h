/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * corosync.conf lives in the tree; Corosync reads a copy on each node. The copy is replaced unless its config_version
 * is higher than the tree's. A second later, the node on which the file was changed makes Corosync reload it on all
 * nodes.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "clusterfs/engine/engine.h"

typedef struct Handover {
        const char *path; /* of Corosync's file */
        sd_event_source *timer;
} Handover;

int handover_init(Handover *h, sd_event *event, const char *path);
void handover_deinit(Handover *h);
/*
 * The tree has the corosync.conf of a real cluster. The default file of Corosync's package is not one; the tree of a
 * single node may still have it, and it never replaces a copy.
 */
bool handover_has_cluster(const Tree *t);
/* The tree may have a new corosync.conf. `is_writer`: it was changed on this node. */
void handover_check(Handover *h, const Tree *t, bool is_writer);
