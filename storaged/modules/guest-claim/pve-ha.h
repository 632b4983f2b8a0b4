/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Observes what Proxmox VE's HA does about a lost node: whether it has waited for the node's watchdog, and which guests
 * it may have moved away. claim-rules.h draws the conclusions.
 */
#include "core/job/background-task.h"
#include "core/nodes/proof.h"
#include "modules/guest-claim/claim-rules.h"

/*
 * Reads the files of Proxmox VE's HA, and adds what this node has seen in them since `node` was lost. *ret starts
 * zeroed. It stays zeroed if the node is online, or may have a quorum of its own.
 */
int job_pve_ha_observe(Job *j, const char *node, HaFacts *ret, struct storaged_error *err);
void ha_facts_deinit(HaFacts *f);

/* The hook `add_evidence`. */
void pve_ha_add_evidence(Job *j, const ProofQuestion *q, Evidence *e);

/* Observes each lost node, and tells DLM when Proxmox VE's HA has fenced one. */
extern const BackgroundTask pve_ha_background_task;
void pve_ha_end(Core *c);
