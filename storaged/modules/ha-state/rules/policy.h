/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Converts HA's configuration into the form that the placement of resources needs. Names are replaced by indexes.
 * Groups and node-affinity rules both become an HaNodeRule. Resources that must run together form an HaBundle. A rule
 * that conflicts with earlier rules is left out and reported. These functions do no I/O.
 */
#include <stdint.h>

#include "wire/config/ha-config.h"

#define HA_NODES_MAX 64
#define HA_NONE (-1) /* the index that stands for no node or resource */

typedef uint64_t HaNodeSet;

/* The set of one node; empty for HA_NONE. */
static inline HaNodeSet ha_node_bit(int node)
{
        return node < 0 ? 0 : UINT64_C(1) << node;
}

/* The lowest index in the set, or HA_NONE. */
static inline int ha_first_node(HaNodeSet set)
{
        return set ? __builtin_ctzll(set) : HA_NONE;
}

/* Loops over the indexes in the set, and declares the loop variable `node`. */
#define HA_EACH_NODE(node, set) \
        for (int node = ha_first_node(set); node >= 0; node = ha_first_node((set) & ~UINT64_C(1) << node))

/* A group or a node-affinity rule. */
typedef struct HaNodeRule {
        const HaSection *section;
        HaNodeSet allowed;
        uint16_t ranks[HA_NODES_MAX]; /* each node's priority plus 1, or 0 if the rule does not name the node */
} HaNodeRule;

/* A set of resources that must run together on one node. Most bundles have only one member. */
typedef struct HaBundle {
        VEC(int) members;       /* empty if the bundle was merged into another */
        VEC(int) apart;         /* the resources whose bundles must run on other nodes */
        const HaNodeRule *rule; /* a member's node rule, which applies to all members, or NULL */
} HaBundle;

typedef struct HaResource {
        const HaSection *section;
        HaBundle *bundle;
        bool has_failback; /* false if the resource or its group turns failback off */
} HaResource;

typedef struct HaPolicy {
        const char *const *nodes;
        int n_nodes;
        HaResource *resources; /* in the order of the configuration: by id */
        int n_resources;
        HaBundle *bundles;
        HaNodeRule *rules;
        /* the lines that the policy ignores, besides those that the parser ignores */
        IgnoredLines ignored[HA_FILE_MAX];
        VEC(unsigned) ignored_rules; /* the first lines of the rules that are ignored as a whole */
} HaPolicy;

/*
 * Builds the policy, which borrows `config` and `nodes`. Returns -E2BIG for too many nodes. `p` needs
 * ha_policy_deinit() even after a failure.
 */
int ha_policy_init(HaPolicy *p, const HaConfig *config, const char *const *nodes, size_t n_nodes,
                   struct storaged_error *err);
/* Frees the policy's members. A zeroed policy is allowed. */
void ha_policy_deinit(HaPolicy *p);
/* The index of the node with this name, or HA_NONE. */
int ha_policy_find_node(const HaPolicy *p, const char *name);
/* The index of the resource with this id, or HA_NONE. */
int ha_policy_find_resource(const HaPolicy *p, const char *id);
/*
 * Checks a new or changed configuration section by comparing the policies before and after the change. Returns -EINVAL
 * if `after` ignores a part of the configuration that `before` does not.
 */
int ha_policy_check_change(const HaPolicy *before, const HaPolicy *after, struct storaged_error *err);
