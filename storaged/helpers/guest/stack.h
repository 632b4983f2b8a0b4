/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Changes the stack of images below a running guest's disk. storaged-guest and storaged-libvirt have the same
 * operations, "stack-NAME". Their arguments have "disk": QEMU's device or libvirt's target, "volname", and "links":
 * {path: link} for the images of its volume (wire/image/layer-link.h).
 *
 *   check     fails if the guest would not survive a change, or not start again after it
 *   show      → {"layers": their paths, top down; "written": how far QEMU has written in the first}
 *   pin       the paused guest opens the images by their links. The header of "above"? must name "backing".
 *             With "links" reversed, it returns to the paths
 *   push      "disks": [{"disk", "path"}] get these overlays, all at one instant or none
 *   commit    begins to merge "top" into "base" at "speed". Unless it is the highest, the header above gets "backing"
 *   carry     copies the dirty bitmaps of "top" to "base", before the pivot; only in storaged-guest
 *   resize    gives the disk the "size"
 *   inside    adds the snapshot "name" inside its qcow2 image, or does "remove" it
 *   freeze    → {"frozen"?}: by the guest's agent. thaw takes "frozen" or "had-agent". Only in storaged-libvirt
 *   thin-copy makes the target of the disk's copy detect zeroes; only in storaged-libvirt
 *   tidy      cancels the commit, and closes what the guest no longer uses
 *   follow    gives the stored definition the links that the guest has; only in storaged-libvirt
 *   flush     writes the cached tables of "node" to its image; only in storaged-guest
 *   flush-all does so for all qcow2 images. Unlike `stop`, it can't pause a guest that somebody has just resumed
 */
#include "helpers/guest/qmp.h"

#define STACK_NODE_PREFIX "storaged-l" /* begins the names of the layers that these operations open */

int stack_run(Qmp *q, pid_t pid, const char *op, json_object *args, json_object **ret, struct storaged_error *err);
/*
 * Replaces each truncated file name in the answer to query-block by the top layer's path. QEMU truncates the name of a
 * deep stack.
 */
int stack_fix_names(Qmp *q, json_object *blocks, struct storaged_error *err);
