/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tells whether the administrator has declared a storage local with `--shared 0`. Usually the line `shared 0` shows
 * that. But Proxmox VE's dialogs write that line by themselves, so there a record remembers the command.
 */
#include "core/config/config.h"
#include "core/job/background-task.h"

/* Waits only briefly for the record, and returns false if that can't be read. */
bool storage_is_declared_local(const Core *c, const StorageConfig *s);
/* Remembers or forgets the command. Call this under the lock of storage.cfg, after that file was written. */
int job_declare_local(Job *j, const char *storage, bool is_declared, struct storaged_error *err);
/* Forgets the command once Proxmox VE or an editor has shared or removed the storage. */
extern const BackgroundTask declared_local_background_task;
