/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Features of Proxmox VE that change what storaged does. Each is known by its module, since they come in any update. */
#include "core/core.h"

#define PVE_MULTIPATH_MODULE "/usr/share/perl5/PVE/Multipath/Config.pm"
/* In the record of a node that has that module, and a storaged that leaves multipath to it. */
#define PVE_MULTIPATH_ABILITY "pve-multipath"

/* Whether Proxmox VE manages multipath on this node. */
bool pve_manages_multipath(const Core *c);
