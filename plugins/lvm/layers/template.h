/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Templates, and the linked clones that are based on them. */
#include "lvm/lvm.h"

/* the prefix of a tag on each layer of a clone; the name of the template's LV follows */
#define CLONE_TAG "storaged-clone-of/"

int lvm_template(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int lvm_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid, char ret_volname[static STORAGED_VOLNAME_MAX],
              STORAGED_ERR);

/* Whether the volume is a linked clone; `ret` gets its template, or "". */
bool template_of(const Lvm *l, const char *volume, char ret[static LVM_NAME_MAX]);
/* Tags a new layer with the volume's template, if the volume is a linked clone. Call it for each new layer. */
int template_pass_on(Lvm *l, const char *volume, const char *layer, STORAGED_ERR);
/* Fails with -EPERM if the volume is a template. */
int template_refuse(const Lvm *l, STORAGED_VOL, STORAGED_ERR);
/* Makes a template ready to be removed. Fails with -EBUSY if it has clones. */
int template_unseal(Lvm *l, const char *base, STORAGED_ERR);

/* The following functions accept "" as `base`, for a volume without a template. */

/* Builds a clone's volume name, BASE/NAME. */
void template_name_clone(const char *base, const char *name, char ret[static STORAGED_VOLNAME_MAX]);
/* Activates the template with a shared lock. Call it after a layer of the clone is active. */
int template_hold(Lvm *l, const char *base, STORAGED_ERR);
/*
 * Deactivates the template, unless a layer of a clone is active here. Fails with -EBUSY if something else has it open.
 */
int template_let_go(Lvm *l, const char *base, STORAGED_ERR);
