/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Predicts which guests a command would leave without a failover. The prediction is the plan of `ha-manager plan`, made
 * once for the cluster as it is, and once for a copy with the change.
 */
#include "base/message.h"
#include "core/config/config.h"
#include "core/job/job.h"
#include "modules/ha-state/rules/edit.h"
#include "modules/ha-state/rules/plan.h"
#include "modules/ha/manager/view.h"

#define HA_FAILURE_PLAN_NO_QUORUM \
        MSG(OTHER_NODES_NO_QUORUM, "the other nodes would have no quorum") /* a resource's "reason" in the plan */

/* A change of the cluster. The members that don't apply are NULL or false. */
typedef struct HaChange {
        const HaEdit *edit;           /* of a rule, a group, or an existing resource */
        const StorageConfig *storage; /* with a new list of nodes; must stay valid while the job waits */
        const char *maintained_node;  /* goes into maintenance */
        const char *removed_node;
        bool removes_quorum_device;
} HaChange;

/* Appends a sentence for each guest that could no longer fail over after the change, up to a limit. */
int job_ha_predict_losses(Job *j, const HaChange *change, StrList *ret, struct storaged_error *err);
/* The hook `warn_of_fewer_votes`. */
void job_ha_warn_of_fewer_votes(Job *j, const char *node, StrList *ret);
/* Returns why a resource would not restart in `cluster`, which is the view's or a copy of it. The caller frees it. */
char *ha_fate_explain(const Core *c, const HaView *v, const HaCluster *cluster, const HaFate *fate);
