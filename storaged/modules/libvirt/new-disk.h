/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Describes a volume as a disk for a libvirt guest. */
#include "core/job/job.h"

/* *ret is a string with the <disk> element; `target` is such as "vda". libvirt also gets the secret that it names. */
int job_new_disk_describe(Job *j, const char *volid, const char *target, json_object **ret, struct storaged_error *err);
