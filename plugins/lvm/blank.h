/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Looks for signs that a LUN without a known signature is in use, for example as a raw disk of another machine. */
#include <json-c/json.h>

#include <storaged/plugin.h>

/*
 * Reads samples of the device, and its reservation keys. *ret has "data-offset" if a sample has data, or else "key" if
 * a machine is registered. It is empty for a blank LUN, and for a physical volume whose label was removed.
 */
int blank_examine(const char *device, json_object **ret, struct storaged_error *err);
