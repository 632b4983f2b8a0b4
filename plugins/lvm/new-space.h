/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Gives raw volumes new space that reads as zeroes.
 *
 * Both functions need a current l->state and the storage's lock. They release that lock while they zero, and leave
 * l->state outdated. After a failure, the volume does not exist, or has its old size.
 */
#include "common-lvm/store.h"

/* Creates an inactive volume. `name` is a free name for it. If that is taken meanwhile, it gets the new one. */
int new_space_alloc(Lvm *l, const struct storaged_alloc_spec *spec, char name[static LVM_NAME_MAX], STORAGED_ERR);
/* Enlarges a volume, which may be in use, to at least `bytes`. */
int new_space_extend(Lvm *l, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
