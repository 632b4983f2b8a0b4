/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What thin volumes promise, have allocated and use. l->state must be current. */
#include "lvm/lvm.h"

void space_deinit(Lvm *l);

/* All 0 if it has no thin volumes, and is not meant for any. */
struct storaged_space space_of_group(Lvm *l);
/* All 0 if it is not thin. */
struct storaged_space space_of_volume(Lvm *l, STORAGED_VOL);
/* As of the last space_of_volume() of its volume. */
struct storaged_space space_of_layer(const Lvm *l, const VgLv *lv);
/* The bytes that the image on an active LV uses now; the LV's size if that is unknown. */
uint64_t space_used_now(const Lvm *l, const char *name);
/* -ENOSPC if promising `bytes` more to that volume would exceed thin-overcommit. */
int space_may_promise(const Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);

/* lvm_list() and its relatives, with these figures and with the templates of linked clones. */
int space_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
               STORAGED_ERR);
int space_list_stamp(void *self, uint64_t *ret, STORAGED_ERR);
int space_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
