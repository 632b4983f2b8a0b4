/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether this side of the cluster may change the metadata of a shared volume group. See decision 0079. */
#include <storaged/error.h>

/* Answers a worker that is about to change the group: 0, or -EROFS with the remedy. `core` is the Core. */
int vg_majority_check(void *core, const char *group, struct storaged_error *err);
