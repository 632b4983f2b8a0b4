/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <libxml/tree.h>
#include <storaged/error.h>

#include "wire/json.h"

/* The guests (wire/guest.h) in libvirt's files below `root`. They count as stopped, and have a "problem". */
int stored_list(const char *root, json_object *places, json_object **ret, struct storaged_error *err);
/* The running guest with that "name", from its status file. It has no "state" while libvirt pauses or migrates it. */
int stored_read_status(const char *root, json_object *args, json_object **ret, struct storaged_error *err);

/* Adds what that definition says to `guest`, and "unknown-pool" if libvirt's files lack one. 0 or -ENOMEM. */
int stored_describe(const char *root, xmlDoc *doc, const char *name, json_object *places, json_object *guest);
