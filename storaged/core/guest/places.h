/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/job.h"

/* {"places": where this node's storages keep their volumes (guest/place.h)}; new reference, NULL: out of memory. */
json_object *guest_places(const Core *c);
/* Sets "volume" and "aliases" of `disk` if QEMU's file name is that of a volume. */
int job_guest_locate(Job *j, const char *name, json_object *disk, struct storaged_error *err);
