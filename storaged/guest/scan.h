/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Appends this node's QEMU processes as guests (wire/guest.h), with their "monitors". `places`: see place.h. With the
 * id of a file or device in `only`, the guests that don't have it open are not asked for their state and disks.
 */
int scan_guests(const char *root, json_object *places, const char *only, json_object *guests);
