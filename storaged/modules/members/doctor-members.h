/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of the cluster's members and their links. */
#include "core/problem/doctor.h"

void check_node_name(Doctor *d);
void check_reservations(Doctor *d);
void check_quorum_rules(Doctor *d);
/* The spare links of Corosync, and the quorum device: they fail without any other sign. */
void check_links(Doctor *d);
