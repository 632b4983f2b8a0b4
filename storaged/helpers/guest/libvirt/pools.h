/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Handles disks that are named by a pool of libvirt and a volume in it. libvirt opens such a disk only if its cached
 * list of the pool has the volume. That list lacks what another node has created, and inactive logical volumes.
 */
#include "helpers/guest/libvirt/domain.h"

/* Checks that this node has the pools of a definition's disks. */
int pools_check(virConnect *connection, xmlDoc *doc, struct storaged_error *err);
/*
 * Lists the pool volumes in args["xml"] as [{"slot", "pool", "logical", "listed", "stopped", "optional", "path"?,
 * "volume"?}]. With args["refresh"], a pool that lacks a volume is refreshed first. A stopped pool of logical volumes
 * is then started if its name is a key of the object args["start"], and it has autostart.
 */
int pools_list_disks(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
