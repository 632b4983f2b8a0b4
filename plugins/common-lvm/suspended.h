/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Handles the devices that a killed LVM command has left suspended. The caller must have refreshed l->state. */
#include "common-lvm/store.h"

/* Resumes the storage's suspended devices. A failure is only logged, because the storage has other volumes. */
void suspended_resume(Lvm *l);
/* For `health`: reports each device that stays suspended for longer than a command of LVM normally needs. */
int suspended_find(Lvm *l, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
