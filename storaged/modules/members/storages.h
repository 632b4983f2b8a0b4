/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A join replaces the node's storage.cfg, so the cluster must have the storages that the node's guests need. */
#include "core/job/job.h"

/* On the node: appends an entry for each of them, with a semicolon. */
int job_member_list_storages(Job *j, StrBuf *ret, struct storaged_error *err);
/* In the cluster: -EBUSY unless it defines each of them for that node, in the same place. */
int member_check_storages(const Core *c, const char *node, const char *list, struct storaged_error *err);
