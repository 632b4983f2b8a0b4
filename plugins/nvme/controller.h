/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's NVMe controllers and their namespaces. */
#include "common-san/target.h"

int controller_list(const Target *t, Sessions *ret);
int controller_list_disks(const Target *t, const Session *s, Disks *ret);
int controller_create(const Target *t, const Offer *o, bool has_other_portals, STORAGED_ERR);
int controller_delete(const Target *t, const Session *s, STORAGED_ERR);
