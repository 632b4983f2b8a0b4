/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Loads an HaView, which is the input for the decisions in modules/ha-state/rules. A view contains HA's stored
 * configuration and records, the nodes' reports, the state of fencing, and this node's own observations.
 *
 * Any node can load a view: for the manager, for the status, to predict a failover, or for a command. A command calls
 * job_ha_view_lock(), then a function of rules/command.h on view.cluster, and then job_ha_view_write().
 */
#include "modules/fencing/fencing-state.h"
#include "modules/ha-state/report.h"
#include "modules/ha-state/rules/decide.h"
#include "modules/ha-state/store.h"

typedef struct HaView {
        HaCluster cluster; /* points into this struct, which therefore must not move */
        HaStore store;
        FencingState fencing_state;
        bool has_quorum;
        int manager;           /* the manager's node index, or HA_NONE */
        uint64_t *heartbeat_s; /* the Unix time of each node's last heartbeat, or 0 */
        HaNodeReport *reports; /* one report for each node */
        HaProfile *profiles;   /* one profile for each resource */

        /* The arrays that `cluster` points to. */
        HaNodeFacts *node_facts;
        HaFacts *facts;
        StrList storage_ids;
        HaStorage *storages;
        int *storage_indexes;
} HaView;

/* Frees the view, and releases its lock. A view starts zeroed, and needs this call even after a failure. */
void ha_view_deinit(HaView *v);
int job_ha_view_load(Job *j, HaView *ret, struct storaged_error *err);
/* Takes HA_LOCK and loads the view, which keeps the lock. */
int job_ha_view_lock(Job *j, HaView *ret, struct storaged_error *err);
/*
 * Writes the records whose version number the decision has raised, the nodes' records first. The view must hold
 * HA_LOCK.
 */
int job_ha_view_write(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);
/* Like job_ha_view_write(), but these write only the records of the nodes, or only those of the resources. */
int job_ha_view_write_nodes(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);
int job_ha_view_write_resources(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);

/*
 * Computes what the manager would decide now, for display only: never write this decision. Show the states of
 * view.store, and the reasons of ret->statuses, whose until_usec is on this node's monotonic clock. `ret` needs
 * ha_decision_deinit(). Returns 0 or -ENOMEM.
 */
int ha_view_explain(const HaView *v, HaDecision *ret);
/*
 * Returns why the owner node's last action on the resource failed, or why the guest would not start on the node that
 * `status` names. The text is borrowed, and is NULL if there is none.
 */
const char *ha_view_get_error(const HaView *v, int resource, HaStatus status);
