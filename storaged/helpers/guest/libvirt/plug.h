/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Attaches disks to a domain, and detaches them. */
#include "helpers/guest/libvirt/domain.h"

/*
 * Runs one of these operations:
 *
 *   name    returns {"disk": a name such as vdb after those of the running guest and its definition, "bus",
 *           "usual-bus": that of the guest's disks, which the new one can't always get};
 *   role    returns {"boots", "bus", "hot-plug"?} for args["disk"];
 *   attach  attaches args["xml"] as "disk", with "bus" and "serial". "running" is the state for which the caller has
 * prepared the volume. A "temporary" disk is read-only, and stays out of the definition; detach  detaches args["disk"]
 * from the running guest if args["running"], and otherwise from the definition. A running guest may give the disk up
 * only later, or never.
 *
 * These take an unsafe disk away from a running guest. They get its name as args["disk"], its source as args["path"],
 * and args["places"]. They do nothing to a disk of that name with another source.
 *
 *   origins  returns {DISK: whether it was hot-plugged} for the names in args["disks"];
 *   cut-off  ends a paused guest's access to the disk. A virtio disk stays as an empty device, and any other is gone;
 *   ask      asks the guest to give that device up, and does not wait. Returns {"writable"} if it is not cut off;
 *   refresh  has libvirt rewrite its status file if the device is gone;
 *   tidy     removes from QEMU what `cut-off` has added, once the device is gone;
 *   forget   removes the writable disks with that source from the definition; with args["only-raw"], the raw ones.
 *
 * -EREMOTEIO: libvirt has answered with a refusal. After any other error, it may still be working on the request.
 */
int plug_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err);
