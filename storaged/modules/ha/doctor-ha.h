/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of the setup of high availability. */
#include "core/problem/doctor.h"

void check_ha(Doctor *d);
/* Warns if only softdog would stop this node. Call it if a storage can't fence the node. */
void check_softdog(Doctor *d);
