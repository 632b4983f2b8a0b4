/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/*
 * Protects the LUNs that guests have as whole disks from this node. It marks them for udev, so that the node activates
 * no volume group that a guest has made there. And it keeps a multipath map read-only while another node has its lease,
 * so that QEMU refuses to hot-plug it. An activation makes the map writable again.
 */
extern const BackgroundTask lun_protect_background_task;
