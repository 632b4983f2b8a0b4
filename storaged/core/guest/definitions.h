/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* libvirt keeps its definitions on the node. Each node publishes their volumes, for the time when it can't be asked. */
#include "core/guest/inventory.h"
#include "core/job/duty.h"

extern const Duty definitions_duty;

/* Whether libvirt has a definition on this node; also true if that can't be found out. */
bool definitions_exist(const Core *c);
/* Appends the guests that the `silent` nodes have published, except those of HA: ha-volumes.h follows them to their
 * next node. */
int job_add_published_guests(Job *j, const StrList *silent, Inventory *v, struct storaged_error *err);
