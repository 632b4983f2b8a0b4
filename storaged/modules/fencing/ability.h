/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which storages could fence this node, as far as that can be told without doing it. */
#include "base/str.h"
#include "core/job/job.h"

/*
 * Appends those of `storages` that can, in their order, and those that gave no clear answer to `ret_silent`, which
 * may be NULL. Each costs the start of a worker, so ask when a storage has become active or the configuration has
 * changed.
 */
int job_fencing_list_able(Job *j, const StrList *storages, StrList *ret, StrList *ret_silent,
                          struct storaged_error *err);
