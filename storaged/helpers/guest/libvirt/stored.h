/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <storaged/error.h>

#include "wire/json.h"

/* The guests (wire/guest.h) in libvirt's files below `root`. They count as stopped, and have a "problem". */
int stored_list(const char *root, json_object *places, json_object **ret, struct storaged_error *err);
/* The running guest with that "name", from its status file. It has no "state" while libvirt pauses or migrates it. */
int stored_read_status(const char *root, json_object *args, json_object **ret, struct storaged_error *err);
