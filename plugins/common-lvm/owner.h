/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which volume the LV of a snapshot belongs to. */
#include "common-lvm/store.h"

/*
 * The prefix of the tag that names a thin snapshot's volume. The volume's name follows. Thick snapshots use
 * LVM_CHAIN_TAG instead.
 */
#define OWNER_THIN_TAG "storaged-snapshot-of/"

/* Whether the LV is a snapshot of the volume, or may be one. */
bool owner_may_be(const Lvm *l, const VgLv *lv, const char *volume);
/* -EBUSY if a snapshot may belong to this volume or to another one. Call it before changing any of its snapshots. */
int owner_need_certain(const Lvm *l, const char *volume, STORAGED_ERR);
