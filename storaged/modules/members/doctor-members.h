/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The doctor's checks of the cluster's members and their links. */
#include "core/problem/doctor.h"

void check_node_name(Doctor *d);
void check_reservations(Doctor *d);
void check_quorum_rules(Doctor *d);
/* Checks Corosync's redundant links and the quorum device, whose failure would otherwise go unnoticed. */
void check_links(Doctor *d);
