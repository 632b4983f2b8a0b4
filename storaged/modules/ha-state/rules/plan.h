/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Predicts what would happen if nodes lost their power now, for `ha-manager plan` and doctor. This does no I/O. */
#include "modules/ha-state/rules/decide.h"

typedef struct HaFate {
        int resource;
        int from, to;      /* the resource's old and new node; `to` is HA_NONE if it would stay down on `from` */
        HaStatus status;   /* why the resource stays */
        bool lacks_quorum; /* the remaining nodes have no quorum */
        bool is_lost;      /* the resource should run, and would not */
} HaFate;

typedef struct HaPlan {
        /*
         * The predicted outcome for each resource on the failing nodes, sorted by id. If the quorum is lost, resources
         * on nodes with an armed watchdog are included.
         */
        VEC(HaFate) fates;
        size_t n_lost; /* the number of resources that would not restart */
        bool has_quorum;
        unsigned wait_s; /* the time from Corosync's report of the loss until the guests start */
} HaPlan;

/*
 * Predicts the effects of losing the `failing` nodes. The times in `c` are not used. Returns 0 or -ENOMEM; `ret` always
 * needs ha_plan_deinit().
 */
int ha_plan_failure(const HaCluster *c, HaNodeSet failing, HaPlan *ret);
/*
 * Lists the resources that would fail over in the cluster `now`, but not in `future`, once they have moved to the nodes
 * that `future` assigns them. Both must have the same resources. Returns 0 or -ENOMEM; `ret` needs ha_plan_deinit().
 */
int ha_plan_losses(const HaCluster *now, const HaCluster *future, HaPlan *ret);
/* Frees the plan's members. A zeroed plan is allowed. */
void ha_plan_deinit(HaPlan *plan);
