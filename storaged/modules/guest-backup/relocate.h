/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The hooks by which the module `move` takes a guest's backup to another storage; see core/module-hooks.h. */
#include "modules/move/guest-backup.h"

int job_relocate_measure(Job *j, const char *from, const char *to, json_object **ret, struct storaged_error *err);
int job_relocate_copy(Job *j, const BackupMove *move, struct storaged_error *err);
int job_relocate_free(Job *j, const char *volid, struct storaged_error *err);
