/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * All commands: first those of Proxmox VE, with its names and order of arguments, then ours. The daemon checks the
 * values; a row only says which arguments there are and how they are sent.
 */
#include "cli/verbs.h"

#include "cli/run.h"

const Param no_params[] = { P_END };
const Param node_params[] = { P_NODE_END };
const Param volume_params[] = { P_VOLUME, P_NODE_END };

static const Param help_params[] = {
        { .name = "command", .type = PARAM_LIST, .flags = POS | PARAM_OPTIONAL, .text = "Command to explain." },
        { .name = "verbose", .type = PARAM_BOOLEAN, .text = "Explain all commands." },
        P_END,
};

/* Of pvecm, pveum and ha-manager, which know no storage types. */
static const Verb help_verbs[] = { { "help", "Explain the commands.", help_params, .run = run_help }, { 0 } };

static const Verb *const pvesm_verbs[] = { pve_verbs,    volume_verbs, move_verbs,    drain_verbs,    upload_verbs,
                                           manage_verbs, san_verbs,    ceph_verbs,    cluster_verbs,  separate_verbs,
                                           member_verbs, fence_verbs,  monitor_verbs, cert_verbs,     access_verbs,
                                           login_verbs,  guest_verbs,  work_verbs,    ha_agent_verbs, ha_verbs,
                                           top_verbs,    NULL };
static const Alias *const pvesm_aliases[] = { storage_aliases, access_aliases, ha_aliases, NULL };

const Program pvesm_program = { "pvesm", pvesm_verbs, pvesm_aliases };

static const Verb *const pvecm_verbs[] = { pvecm_member_verbs, pvecm_only_verbs, help_verbs, NULL };
static const Alias *const no_aliases[] = { NULL };

const Program pvecm_program = { "pvecm", pvecm_verbs, no_aliases };

static const Verb *const pveum_verbs[] = { access_verbs, login_verbs, ticket_verbs, help_verbs, NULL };
static const Alias *const pveum_aliases[] = { access_aliases, pveum_only_aliases, NULL };

const Program pveum_program = { "pveum", pveum_verbs, pveum_aliases };

static const Verb *const ha_manager_tables[] = { ha_manager_verbs, help_verbs, NULL };
static const Alias *const ha_manager_alias_tables[] = { ha_manager_aliases, NULL };

const Program ha_manager_program = { "ha-manager", ha_manager_tables, ha_manager_alias_tables };
