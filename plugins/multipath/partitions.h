/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides which of the LUNs that multipath is allowed to use get devices for their partitions. */
#include "multipath/actions.h"
#include "multipath/cfg.h"

/*
 * Decides for each allowed LUN whether its partitions get devices, in c->maps_partitions. `drop_in` is the present
 * drop-in, or NULL.
 */
int partitions_decide(Act *a, const char *drop_in, Cfg *c);
