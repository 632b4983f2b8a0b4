/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The events of libvirt's guests. Nothing here may call libvirt, which is waiting for its hook. */
#include "core/job/job.h"

/*
 * Handles one event of libvirt's hook. `event` is JSON text (event.h). *ret is {"xml"?: the definition that libvirt has
 * to use instead, "warnings"}.
 */
int job_hook_handle(Job *j, const char *event, json_object **ret, struct storaged_error *err);
