/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What is wrong with the nodes and resources of HA at the moment. */
#include "core/problem/problem.h"

/* A check of problem/problem.h. It waits for the cluster directory, if HA is used. */
void problems_of_ha(Problems *list);
