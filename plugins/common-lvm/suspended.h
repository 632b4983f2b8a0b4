/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Devices of volumes that a killed LVM command has left suspended. l->state must be current. */
#include "common-lvm/store.h"

/* Resumes them. A failure is only logged, because the storage has other volumes. */
void suspended_resume(Lvm *l);
/* For `health`: reports each device that stays suspended for longer than a command of LVM normally needs. */
int suspended_find(Lvm *l, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
