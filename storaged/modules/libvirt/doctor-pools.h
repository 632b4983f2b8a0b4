/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/problem/doctor.h"

/* Reports this node's guests that a plain `virsh start` can't start, because a pool of libvirt loses their disk. */
void check_pool_disks(Doctor *d);
