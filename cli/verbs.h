/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the tables of commands (verbs-*.c). Others use verb.h. */
#include "cli/verb.h"

#define NODE CLI_NODE
#define STORAGE NODE "/storage/{storage}"
#define POS PARAM_POSITIONAL
#define P_STORAGE { .name = "storage", .flags = POS, .complete = "storage", .text = "Storage id." }
#define P_VOLUME { .name = "volume", .flags = POS, .complete = "volume", .text = "Volume id: STORAGE:NAME." }
#define P_BWLIMIT            \
        { .name = "bwlimit", \
          .type = PARAM_KIB, \
          .text = "Bandwidth limit in KiB/s, or as 100M; 0: none. Default: from storage.cfg and datacenter.cfg." }
#define P_HUMAN                  \
        { .name = "human",       \
          .type = PARAM_BOOLEAN, \
          .flags = PARAM_LOCAL,  \
          .text = "Print sizes with units, as 1.5 GiB. Default: only on a terminal." }
#define P_END { 0 }
/* The end of the table of a command that runs on one node. */
#define P_NODE_END                                                \
        { .name = "node",                                         \
          .flags = PARAM_LOCAL,                                   \
          .complete = "node",                                     \
          .text = "Run on this node instead of the local one." }, \
                { 0 }

extern const Param no_params[];
extern const Param node_params[];
extern const Param volume_params[];

extern const Verb pve_verbs[];
extern const Verb login_verbs[];
extern const Verb volume_verbs[];
extern const Verb guest_verbs[];
extern const Verb ha_agent_verbs[];
extern const Verb move_verbs[];
extern const Verb drain_verbs[], upload_verbs[], work_verbs[];
extern const Verb manage_verbs[];
extern const Verb san_verbs[];
extern const Verb separate_verbs[];
extern const Verb access_verbs[];
extern const Verb ceph_verbs[];
extern const Verb member_verbs[];
extern const Verb cert_verbs[];
extern const Verb fence_verbs[], monitor_verbs[];
extern const Verb top_verbs[];
extern const Verb cluster_verbs[];
extern const Verb ha_verbs[], ha_manager_verbs[];
extern const Verb pvecm_member_verbs[], pvecm_only_verbs[], ticket_verbs[];

extern const Alias storage_aliases[], access_aliases[], pveum_only_aliases[], ha_aliases[], ha_manager_aliases[];
