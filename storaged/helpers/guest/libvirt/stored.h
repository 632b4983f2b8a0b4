/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <libxml/tree.h>
#include <storaged/error.h>

#include "wire/json.h"

/*
 * Lists the guests (wire/guest.h) that libvirt's files below `root` define. Each guest is reported as stopped, and has
 * the member "problem".
 */
int stored_list(const char *root, json_object *places, json_object **ret, struct storaged_error *err);
/*
 * Reads the running guest args["name"] from its status file. "state" is left out while libvirt pauses or migrates it.
 */
int stored_read_status(const char *root, json_object *args, json_object **ret, struct storaged_error *err);

/* Fills `guest` from a definition, and adds "unknown-pool" if libvirt has no file for a pool. Returns 0 or -ENOMEM. */
int stored_describe(const char *root, xmlDoc *doc, const char *name, json_object *places, json_object *guest);
