/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The member "space" of a storage, a volume or a snapshot. */
#include <storaged/types.h>

#include "wire/json.h"

/* Adds it to the open object, unless all figures are 0. */
void space_write(StrBuf *b, const struct storaged_space *space);
/* All 0 if the object has none. */
struct storaged_space space_read(json_object *o);
