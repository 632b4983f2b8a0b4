/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/domain.h"

/*
 * Makes sure that the guest's QEMU can open args["path"] as its disk args["disk"]. If libvirt does not change owners,
 * the file is given to QEMU's user. Returns -EPERM if QEMU still has no access, or if the path is a device, whose owner
 * udev would reset.
 */
int grant_disk(virDomain *domain, const char *root, json_object *args, struct storaged_error *err);
