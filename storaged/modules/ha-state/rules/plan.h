/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What would happen if nodes lost their power now: for `ha-manager plan` and doctor. Pure. */
#include "modules/ha-state/rules/decide.h"

typedef struct HaFate {
        int resource;
        int from, to;    /* to HA_NONE: it stays, and does not run */
        HaStatus status; /* why it stays */
        bool is_lost;    /* it should run, and would not */
} HaFate;

typedef struct HaPlan {
        VEC(HaFate) fates; /* of the resources on those nodes; without quorum, also on armed ones. Sorted by id */
        size_t n_lost;     /* 0: the failure is absorbed */
        bool has_quorum;
        unsigned wait_s; /* from Corosync's report of the loss to the starts */
} HaPlan;

/* Needs no times in `c`. `ret` needs ha_plan_deinit() even after a failure. 0 or -ENOMEM. */
int ha_plan_failure(const HaCluster *c, HaNodeSet failing, HaPlan *ret);
/* Frees what it owns; a zeroed one is fine. */
void ha_plan_deinit(HaPlan *plan);
