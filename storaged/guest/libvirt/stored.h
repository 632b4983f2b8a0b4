/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <storaged/error.h>

#include "wire/json.h"

/* The guests (wire/guest.h) in libvirt's files below `root`. They count as stopped, and have a "problem". */
int stored_list(const char *root, json_object *places, json_object **ret, struct storaged_error *err);
