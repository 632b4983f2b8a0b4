/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Asks this node's libvirtd for its guests, and remembers when it does not answer. */
#include "core/job/job.h"
#include "core/problem/problem.h"

/* The operation "list" of storaged-libvirt. `is_urgent`: it gives up soon, and at once if libvirtd is known to hang. */
int job_libvirtd_list(Job *j, json_object *args, bool is_urgent, json_object **ret, struct storaged_error *err);
void problems_of_libvirtd(Problems *list);
