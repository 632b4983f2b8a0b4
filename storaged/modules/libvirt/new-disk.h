/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Describes a volume as a disk for a libvirt guest. */
#include "core/job/job.h"

/*
 * Sets *ret to a string with the volume's <disk> element. `target` is the device name, such as "vda". If the element
 * names a secret, that secret is also given to libvirt.
 */
int job_new_disk_describe(Job *j, const char *volid, const char *target, json_object **ret, struct storaged_error *err);
