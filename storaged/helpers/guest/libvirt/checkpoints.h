/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * libvirt keeps the checkpoints of incremental backups on its node, and their dirty bitmaps in the disks. A guest that
 * moves needs both: a bitmap without its checkpoint can be neither used nor replaced.
 */
#include "helpers/guest/libvirt/domain.h"

/* Adds "checkpoints" to `o`, if there are any: their XML, parents first. */
int checkpoints_read(virDomain *domain, json_object *o, struct storaged_error *err);
/* Replaces libvirt's records with `checkpoints`, which may be NULL. It does not touch the bitmaps. */
int checkpoints_replace(virDomain *domain, json_object *checkpoints, struct storaged_error *err);
