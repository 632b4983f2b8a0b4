/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads and writes the JSON member "space", which has the space usage of a storage, a volume or a snapshot. */
#include <storaged/types.h>

#include "wire/json.h"

/* Adds the member "space" to the open object, unless all figures are 0. */
void space_write(StrBuf *b, const struct storaged_space *space);
/* Reads the member "space". All figures are 0 if the member is missing. */
struct storaged_space space_read(json_object *o);
