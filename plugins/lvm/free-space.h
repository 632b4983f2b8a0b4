/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Extends thin disks for writers that are not guests, such as a copy or a restore. */
#include "lvm/lvm.h"

/* Passes the qcow2 image of an active LV to `fn`, as a target of the copy engine. A thin LV grows as it is written. */
int free_space_write(Lvm *l, const char *name, storaged_disk_fn fn, void *userdata, STORAGED_ERR);
int lvm_use_disk(void *self, STORAGED_VOL, bool is_writable, storaged_disk_fn fn, void *userdata, STORAGED_ERR);

/*
 * The action thin-lend: extends an LV temporarily for a writer that would fail at its end. Answers with {"size",
 * "wanted", "most"}, where "most" is the size that the group could give it.
 */
int free_space_extend_temporarily(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
/*
 * The action thin-trim: takes back the unused part of a temporary extension. Returns -EBUSY if there is enough to take
 * back, but the volume is open.
 */
int free_space_trim(Lvm *l, const struct storaged_config *args, STORAGED_ERR);
extern const struct storaged_property free_space_trim_params[];
