/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Derives a caller's rights on disks from the rights on the libvirt guests that own them. */
#include "api/request.h"

/*
 * Looks up which guests own the disks, if that can affect the request's permissions. Then calls `fn` with the request.
 */
void disk_owners_find(Request *r, reply_fn fn);
