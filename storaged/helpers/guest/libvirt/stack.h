/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Changes the stack of images below a libvirt guest's disk, with the operations of helpers/guest/stack.h. */
#include "helpers/guest/libvirt/domain.h"

int stack_run_in_domain(virDomain *domain, const char *root, const char *op, json_object *args, json_object **ret,
                        struct storaged_error *err);
/* Makes the snapshots below a live <disk> read-only. Without --shallow, `virsh blockcommit` would write into the oldest
 * one. */
int stack_protect(const xmlNode *disk, struct storaged_error *err);
