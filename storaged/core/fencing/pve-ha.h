/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Beside Proxmox VE: fences at the storages the node that its HA is about to recover. */
#include "core/job/duty.h"

extern const Duty fencing_pve_ha_duty;
