/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The events of libvirt's guests. Nothing here may call libvirt, which is waiting for its hook. */
#include "core/core.h"

/*
 * Handles one event of libvirt's hook. `event` is JSON text (event.h). Replies {"xml"?: the definition that libvirt has
 * to use instead, "warnings"}.
 */
void hook_call(Core *c, const char *event, reply_fn fn, void *userdata);
