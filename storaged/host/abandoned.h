/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Counts the workers that hang in the kernel, which outlive the daemon that started them. */
#include "host/worker.h"

/* Records the pool's abandoned workers in `run_dir`. Returns their number, plus those of earlier daemons; or -errno. */
int abandoned_count_all(const WorkerPool *pool, const char *run_dir);
