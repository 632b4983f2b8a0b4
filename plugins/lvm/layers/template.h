/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Templates, and the linked clones that are based on them. */
#include "lvm/lvm.h"

#define CLONE_TAG "storaged-clone-of/" /* + the template's LV; on each layer of a clone */

int lvm_template(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
int lvm_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid, char ret_volname[static STORAGED_VOLNAME_MAX],
              STORAGED_ERR);

/* Whether the volume is a linked clone; `ret` gets its template, or "". */
bool template_of(const Lvm *l, const char *volume, char ret[static LVM_NAME_MAX]);
/* Call it for each new layer of a volume. */
int template_pass_on(Lvm *l, const char *volume, const char *layer, STORAGED_ERR);
/* -EPERM if the volume is a template. */
int template_refuse(const Lvm *l, STORAGED_VOL, STORAGED_ERR);
/* Makes a template ready to be removed. -EBUSY: it has clones. */
int template_unseal(Lvm *l, const char *base, STORAGED_ERR);

/* For the following, `base` may be "". */

/* BASE/NAME */
void template_name_clone(const char *base, const char *name, char ret[static STORAGED_VOLNAME_MAX]);
/* Activates it with a shared lock. Call it after a layer of the clone is active. */
int template_hold(Lvm *l, const char *base, STORAGED_ERR);
/* Deactivates it, unless a layer of a clone is active here. -EBUSY: something else has it open. */
int template_let_go(Lvm *l, const char *base, STORAGED_ERR);
