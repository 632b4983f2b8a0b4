/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks whether DLM allows a change of the cluster's members or links. If Corosync stops on a member of a DLM
 * lockspace, the other members get no locks until that node is fenced.
 */
#include "core/job/job.h"

/* Returns -EBUSY if `node` is a member of one of this node's DLM lockspaces. */
int job_lockspaces_check_left(Job *j, const char *node, struct storaged_error *err);
/*
 * Returns -EBUSY if DLM runs on this node. Corosync's first link can't be changed then, because DLM keeps using the
 * addresses that the link had when DLM started.
 */
int job_lockspaces_check_stopped(Job *j, struct storaged_error *err);
