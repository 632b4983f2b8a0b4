/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of Proxmox VE and its HA. */
#include "core/problem/doctor.h"

void check_pve(Doctor *d);
void check_pve_ha(Doctor *d);
