/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The cluster as the decisions of modules/ha-state/rules see it: the store, the agents' reports, the fences, and what
 * this node has observed. Any node can make one, for the manager, a status, a plan or a command.
 *
 * A command: job_ha_view_lock(), a function of modules/ha-state/rules/command.h on view.cluster, job_ha_view_write().
 */
#include "modules/fencing/fencing-state.h"
#include "modules/ha-state/report.h"
#include "modules/ha-state/rules/decide.h"
#include "modules/ha-state/store.h"

typedef struct HaView {
        HaCluster cluster; /* it points into this struct, which must not move */
        HaStore store;
        FencingState fencing_state;
        bool has_quorum;
        int manager;           /* or HA_NONE */
        uint64_t *heartbeat_s; /* of each node: its last sign of life, in seconds since 1970; 0: none */
        HaNodeReport *reports; /* of each node */
        HaProfile *profiles;   /* of each resource */

        /* What `cluster` points to. */
        HaNodeFacts *node_facts;
        HaFacts *facts;
        StrList storage_ids;
        HaStorage *storages;
        int *storage_indexes;
} HaView;

/* A view starts zeroed, and needs this even after a failure. Releases the lock. */
void ha_view_deinit(HaView *v);
int job_ha_view_load(Job *j, HaView *ret, struct storaged_error *err);
/* The same under HA_LOCK, which it keeps. */
int job_ha_view_lock(Job *j, HaView *ret, struct storaged_error *err);
/* Writes the records whose number the decision has raised, those of the nodes first. Needs the lock. */
int job_ha_view_write(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);
/* Its two halves. */
int job_ha_view_write_nodes(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);
int job_ha_view_write_resources(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);

/*
 * For a status: what the manager would decide now. Show the states of view.store, and the reasons of ret->statuses;
 * their until_usec is on this node's monotonic clock. Never write it. `ret` needs ha_decision_deinit(). 0 or -ENOMEM.
 */
int ha_view_explain(const HaView *v, HaDecision *ret);
/* Why the owner's last action on the resource has failed, or why that node is unfit; borrowed, or NULL. */
const char *ha_view_get_error(const HaView *v, int resource, HaStatus status);
