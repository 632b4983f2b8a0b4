/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What a node holds, by the leases in the cluster directory. The node need not answer. */
#include "core/job/job.h"

/* Appends the ids of its volumes on shared storages. */
int job_held_volumes(Job *j, const char *node, StrList *ret, struct storaged_error *err);
/* The same of all nodes but `others`. */
int job_held_by_rest(Job *j, const StrList *others, StrList *ret, struct storaged_error *err);
