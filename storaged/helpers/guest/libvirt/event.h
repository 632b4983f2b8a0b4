/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The definition that libvirt has given to its hook. libvirt is not asked: it is waiting for the hook. */
#include <storaged/error.h>

#include "wire/json.h"

/*
 * `args`: {"guest", "xml", "places", "flatten"?: the disks that lose their <backingStore>, "protect"?: makes snapshots
 * read-only}. Answers with the guest (wire/guest.h), "closed": the disks whose list of layers is complete, and "xml" if
 * that has changed. "has-links": it had links to single layers, which were replaced by their volumes.
 */
int event_read(const char *root, json_object *args, json_object **ret, struct storaged_error *err);
/* {"qcow2"}: whether the device at "path" begins with that header. */
int event_probe(json_object *args, json_object **ret);
