/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the daemon knows of a storage's volume group. Its worker writes the record (plugins/common-lvm/pin.c). */
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "wire/vg-record.h"

/* The name of its group; NULL for other types. */
const char *group_get_name(const StorageConfig *s);
/* Waits only for a moment. *ret stays empty if there is no record, or if it can't be read. */
void group_read_record(const Core *c, const StorageConfig *s, VgRecord *ret);
/* Removes the records of a storage, so that a new one of that name starts afresh. */
void job_group_forget(Job *j, const char *storage);
/* Removes those of storages that have left storage.cfg, whoever changed it. */
void group_on_config(Core *c);

/*
 * Asks these nodes (NULL ends) what is active of a group. Each answer is an error, or {"active": [{"lv", "open",
 * "luns"?}]}. It needs no access to the storage, except on nodes of 0.2.0. Fails only if the job has to end.
 */
int job_group_ask_active(Job *j, const char *vg, const char *const *nodes, Answers *ret, struct storaged_error *err);
/* Whether a process or a device on that node has the volume open. */
bool group_is_open(const NodeAnswer *a, const char *lv);
