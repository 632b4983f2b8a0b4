/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the settings for a new storage on a file system that the administrator mounts. Its type declares the action
 * `find-mount`. The storage must not be used while that mount is missing, and must be shared if nodes share the files.
 */
#include <limits.h>

#include "core/storage/definition.h"
#include "core/job/job.h"

typedef struct OwnMount {
        char point[PATH_MAX]; /* "" if the storage has no mount of its own */
        bool is_shared;
        bool is_proved; /* another node has seen the same files; otherwise the type of the file system has decided */
} OwnMount;

/* `s` is the storage that `change` adds. Nothing is found if the nodes can't be asked. */
int job_own_mount_find(Job *j, const StorageConfig *s, const DefinitionChange *change, OwnMount *ret,
                       struct storaged_error *err);
