/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's NVMe controllers and their namespaces. */
#include "common-san/target.h"

int controller_list(const Target *t, Sessions *ret);
int controller_list_disks(const Target *t, const Session *s, Disks *ret);
int controller_try(const Target *t, const Offer *o, STORAGED_ERR);
int controller_create(const Target *t, const Offer *o, STORAGED_ERR);
int controller_delete(const Target *t, const Session *s, STORAGED_ERR);
void controller_update(const Target *t, const Session *any, const Offer *o);
int controller_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
