/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A join replaces the node's storage.cfg, so the cluster must have the storages that the node's guests need. */
#include "core/job/job.h"

/* On the joining node: appends an entry, ending in a semicolon, for each storage that its guests need. */
int job_member_list_storages(Job *j, StrBuf *ret, struct storaged_error *err);
/*
 * Runs on a cluster member. Fails with -EBUSY unless the cluster's storage.cfg makes each storage in `list` available
 * to `node`, at the same location.
 */
int member_check_storages(const Core *c, const char *node, const char *list, struct storaged_error *err);
