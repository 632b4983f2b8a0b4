/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the setups in which high availability can't be safe. This does no I/O. */
#include <stdbool.h>

#include "base/vec.h"

typedef struct HaSetupNode {
        const char *name;
        enum {
                HA_SETUP_SILENT, /* the node does not answer, and has never taken part in HA */
                HA_SETUP_OLD,    /* the node's release is too old (releases.h) */
                HA_SETUP_KNOWN,
        } answer;
        bool is_proxmox, has_pacemaker, lacks_watchdog, is_watchdog_busy;
} HaSetupNode;

typedef struct HaSetup {
        const HaSetupNode *nodes;
        size_t n_nodes;
        bool is_cluster, is_fencing_automatic;
        const char *split_option;  /* the option of corosync.conf that lets both sides of a split be quorate, or NULL */
        const char *fencing_error; /* why `fencing: auto` is not in force, as with too short a timeout; or "" */
} HaSetup;

typedef struct HaHazard {
        const char *code; /* the code that doctor shows */
        char object[64], text[320], action[160];
} HaHazard;

typedef VEC(HaHazard) HaHazards;

void ha_hazards_deinit(HaHazards *list);
/* Appends the setup's hazards, the most basic first. Returns 0 or -ENOMEM. */
int ha_hazards_find(const HaSetup *s, HaHazards *ret);
