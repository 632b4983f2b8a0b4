/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Asks the other nodes for stray devices (modules/san/vg/vg-stray.h) before space is allocated in a volume group. */
#include "core/config/config.h"
#include "core/job/job.h"

/* Whether other nodes can have stray devices on the storage. `s` may be NULL. */
bool stray_can_be_elsewhere(const Core *c, const StorageConfig *s);
/* Returns -EUCLEAN if a node has a stray device. */
int job_stray_ask_nodes(Job *j, const char *storage, struct storaged_error *err);
