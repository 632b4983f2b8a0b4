/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/core.h"

/* {"places": where this node's storages keep their volumes (guest/place.h)}; new reference, NULL: out of memory. */
json_object *guest_places(const Core *c);
