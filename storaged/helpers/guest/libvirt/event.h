/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the definition that libvirt passes to its hook. Nothing here calls libvirt, which is waiting for the hook. */
#include <storaged/error.h>

#include "wire/json.h"

/*
 * Describes and adjusts a definition. `args` is {"guest", "xml", "places", "flatten"?: the disks that lose their
 * <backingStore>, "protect"?: makes snapshots read-only}. Returns the guest (wire/guest.h), with "closed": the disks
 * whose list of layers is complete, "xml" if the definition has changed, and "has-links" if links to single layers were
 * replaced by their volumes.
 */
int event_read(const char *root, json_object *args, json_object **ret, struct storaged_error *err);
/* Returns {"qcow2", "exported"}: whether args["path"] begins with a qcow2 header, and is a disk of a guest's export. */
int event_probe(json_object *args, json_object **ret);
