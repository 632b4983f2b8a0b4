/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Counts the workers that hang in the kernel, which outlive the daemon that started them. */
#include "host/worker.h"

/*
 * Records in `run_dir` which of the pool's workers hang in the kernel and were abandoned. Returns their number,
 * including those of earlier daemons, or -errno.
 */
int abandoned_count_all(const WorkerPool *pool, const char *run_dir);
