/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The handler that the core's volume routes call for snapshots and resizes, which may have to involve a running guest.
 */
#include "api/request.h"

/*
 * Adds or removes a snapshot, or resizes the volume. If a guest runs on the volume, the change passes through the
 * guest.
 */
void volume_handle_live(Request *r);
