/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Detects features of Proxmox VE by their Perl modules, because a feature may arrive in any update. */
#include "core/core.h"

#define PVE_MULTIPATH_MODULE "/usr/share/perl5/PVE/Multipath/Config.pm"
/*
 * A node lists this ability in the information that it publishes to the other nodes if Proxmox VE manages multipath on
 * it.
 */
#define PVE_MULTIPATH_ABILITY "pve-multipath"

/* Whether Proxmox VE manages multipath on this node. */
bool pve_manages_multipath(const Core *c);
