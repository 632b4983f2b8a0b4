/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "lvm/lvm.h"

/*
 * Reduces an active thin LV that nobody has open to the end of its image plus `spare`. Returns -EBUSY, and keeps the
 * size, if a program opens it meanwhile. With `is_checked`, the image must pass `qemu-img check`, and the space that it
 * gives up is cleared as for a removal.
 */
int trim_closed(Lvm *l, const char *name, uint64_t spare, bool is_checked, STORAGED_ERR);
