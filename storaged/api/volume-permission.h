/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Permissions that depend on the kind and the owner of the volume in the parameter `volume`. */
#include "api/permission.h"

int volume_permit_read(const Request *r, struct storaged_error *err);
int volume_permit_free(const Request *r, struct storaged_error *err);
int volume_permit_prune(const Request *r, struct storaged_error *err);

/* Allows a caller who has Datastore.Allocate, or who has one of the privileges `any_` and may see the volume. */
#define PERMIT_VOLUME(any_)                                                                    \
        PERMIT_AND("/storage/{storage}", PRIV_DATASTORE_ALLOCATE | (any_), volume_permit_read, \
                   "without Datastore.Allocate, a disk needs VM.Config.Disk and a backup VM.Backup on its guest")
#define PERMIT_REMOVAL(check_)                                                                            \
        PERMIT_AND("/storage/{storage}", PRIV_DATASTORE_ALLOCATE | PRIV_DATASTORE_ALLOCATE_SPACE, check_, \
                   "without Datastore.Allocate, only backups of a guest with VM.Backup")
