/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Backups of libvirt guests, each of which is a manifest with several files beside it (wire/backup-name.h). */
#include "common-file/filestore.h"

bool guest_backup_is_volume(STORAGED_VOL);
/* Removes the backup whose manifest is `rel`. A second call continues after an interruption. */
int guest_backup_remove(FileStore *fs, STORAGED_VOL, const char *rel, STORAGED_ERR);
/* Fails for a manifest, which is worthless without its files, and so must not be exported, imported or uploaded. */
int guest_backup_refuse_transfer(STORAGED_VOL, STORAGED_ERR);
/* Adds the sizes of the other files that the backup has written to `sum`, which has those of its manifest `rel`. */
int guest_backup_measure(FileStore *fs, STORAGED_VOL, const char *rel, TreeAttr *sum, STORAGED_ERR);
