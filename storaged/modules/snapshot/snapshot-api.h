/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This module's part in the core's routes for volumes. */
#include "api/request.h"

/*
 * Adds or removes a snapshot, or resizes the volume. If a guest runs on the volume, the change passes through the
 * guest.
 */
void volume_handle_live(Request *r);
