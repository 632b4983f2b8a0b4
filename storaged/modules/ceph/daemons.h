/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The Ceph daemons on this node. Both functions append names that `ret` does not have yet. */
#include "base/str.h"
#include "core/job/job.h"

/*
 * Asks the storage's Ceph cluster which of its daemons are on this node. Appends nothing if the storage is not on Ceph.
 */
int job_ceph_daemons_ask(Job *j, const char *storage, StrList *ret, struct storaged_error *err);
/*
 * Finds the daemons by their directories, which also covers a Ceph cluster that no storage uses. Returns 0 or -ENOMEM.
 */
int ceph_daemons_find_installed(const char *root, StrList *ret);
