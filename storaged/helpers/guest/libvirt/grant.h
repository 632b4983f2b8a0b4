/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/domain.h"

/*
 * Makes sure that the guest's QEMU can open args["path"] as its disk args["disk"]. Where libvirt leaves owners alone, a
 * file is given to QEMU's user. -EPERM: that does not help, or it is a device, whose owner udev would reset.
 */
int grant_disk(virDomain *domain, const char *root, json_object *args, struct storaged_error *err);
