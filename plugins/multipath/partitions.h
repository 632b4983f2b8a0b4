/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which allowed LUNs get devices for their partitions. */
#include "multipath/actions.h"
#include "multipath/cfg.h"

/* Sets c->maps_partitions. `drop_in` is the present one, or NULL. */
int partitions_decide(Act *a, const char *drop_in, Cfg *c);
