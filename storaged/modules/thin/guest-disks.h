/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists the disks of this node's guests that need storaged in order to grow. */
#include "core/job/job.h"

/*
 * *ret is [{"guest", "volid", "error"?}], for running and stopped guests. A disk that may be thin, but whose storage
 * can't be listed, is included with that error.
 */
int job_thin_list_guest_disks(Job *j, json_object **ret, struct storaged_error *err);
