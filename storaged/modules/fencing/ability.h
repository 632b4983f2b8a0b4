/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds out which storages could fence this node, without fencing it. */
#include "base/str.h"
#include "core/job/job.h"

/*
 * Appends the `storages` that can fence to *ret, in their order, and those that gave no clear answer to `ret_silent`,
 * which may be NULL. Each storage costs the start of a worker, so ask only when a storage has become active or the
 * configuration has changed.
 */
int job_fencing_list_able(Job *j, const StrList *storages, StrList *ret, StrList *ret_silent,
                          struct storaged_error *err);
