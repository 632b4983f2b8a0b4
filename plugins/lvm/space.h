/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Computes three figures for thin volumes: the size that they may grow to (promised), the size of their LVs
 * (allocated), and the data in their images (used). l->state must be current.
 */
#include "lvm/lvm.h"

void space_deinit(Lvm *l);

/*
 * Returns the maximum, allocated and used space of the volume group. All are 0 if the storage is not thin and has no
 * thin volumes.
 */
struct storaged_space space_of_group(Lvm *l);
/* Returns the maximum, allocated and used space of a volume. All are 0 if the volume is not thin. */
struct storaged_space space_of_volume(Lvm *l, STORAGED_VOL);
/*
 * Returns the maximum, allocated and used space of one layer, as measured by the last space_of_volume() for its volume.
 */
struct storaged_space space_of_layer(const Lvm *l, const VgLv *lv);
/* The bytes that the image on an active LV uses now; the LV's size if that is unknown. */
uint64_t space_used_now(const Lvm *l, const char *name);
/*
 * Fails with -ENOSPC if raising the volume's maximum size by `bytes` would exceed the storage's property
 * thin-overcommit.
 */
int space_may_promise(const Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);

/* These wrap lvm_list() and its relatives, and add the space of thin volumes and the templates of linked clones. */
int space_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
               STORAGED_ERR);
int space_list_stamp(void *self, uint64_t *ret, STORAGED_ERR);
int space_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
