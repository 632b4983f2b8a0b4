/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Detects features of Proxmox VE by their Perl modules, because a feature may arrive in any update. */
#include "core/core.h"

#define PVE_MULTIPATH_MODULE "/usr/share/perl5/PVE/Multipath/Config.pm"
/* A node announces this ability in its record if it leaves multipath to Proxmox VE. */
#define PVE_MULTIPATH_ABILITY "pve-multipath"

/* Whether Proxmox VE manages multipath on this node. */
bool pve_manages_multipath(const Core *c);
