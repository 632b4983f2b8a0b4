/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes an empty pool and, if wanted, the storages on it. */
#include "modules/ceph/ceph.h"

typedef struct PoolRemoval {
        CephCall call; /* of "ceph-pool-destroy"; with `is_direct`, the job does not become a task */
        const char *pool;
        bool removes_storages; /* otherwise a storage on the pool is a reason to refuse */
        bool is_dry_run;
} PoolRemoval;

/* Appends the storages that were removed, or in a dry run would be. */
int job_ceph_pool_remove(Job *j, const PoolRemoval *spec, StrList *ret_storages, struct storaged_error *err);
