/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Measures how far guests have filled their block devices, for modules/thin. In the JSON below, DEVICE stands for a
 * device number (dev_t) in decimal.
 */
#include <storaged/error.h>

#include "wire/json.h"

#define FILL_LISTEN_MS 3000

/*
 * Finds the guests that have block devices open. Returns {"guests": [QEMU processes, with "qmp"? and "events"?],
 * "devices": {DEVICE: the index of its guest}, "writers": {DEVICE: {"pid", "name"}}}. "writers" covers the devices in
 * `asked`, which is {DEVICE: 1}, that no guest has open. It leaves out storaged's own processes.
 */
int fill_find_users(const char *root, json_object *asked, json_object **ret, struct storaged_error *err);
/*
 * Asks a guest's QEMU how far it has written on its block devices, and sets their write thresholds.
 *
 * `disks` is {DEVICE: {"threshold", "policy"}}. A "threshold" of 0 sets none. "policy" asks for "never-pauses" in the
 * answer, which tells whether write errors leave the guest running.
 *
 * Returns {"state", "disks": {DEVICE: {"end", "never-pauses"?, "alert"?}}} for the top layers of writable drives.
 * "alert" is the name that the disk has in events. For libvirt's guests, lower layers are reported too, with the size
 * of their overlays in "above".
 */
int fill_ask(json_object *guest, json_object *disks, json_object **ret, struct storaged_error *err);
/*
 * Waits for write threshold events and I/O errors on the QEMU monitors in `sockets`, which is {PATH: pid}. The
 * connections stay open between calls. Returns {"heard": {PATH: 1} for each connected monitor that has answered,
 * "events": [{"source": PATH, "alert"?, "end"?}]}.
 */
int fill_listen(json_object *sockets, json_object **ret, struct storaged_error *err);
/* Whether a row of query-block is a drive whose write errors reach the guest. */
bool fill_never_pauses(json_object *block);
