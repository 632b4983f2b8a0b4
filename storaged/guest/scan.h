/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/* Appends this node's QEMU processes as guests (core/guest/guest.h). `places`: see place.h. */
int scan_guests(const char *root, json_object *places, json_object *guests);
