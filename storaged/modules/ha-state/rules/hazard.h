/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The setups in which high availability can't be safe. Pure. */
#include <stdbool.h>

#include "base/vec.h"

typedef struct HaSetupNode {
        const char *name;
        enum {
                HA_SETUP_SILENT, /* it does not answer, and has never taken part in HA */
                HA_SETUP_OLD,    /* its release is too old (core/nodes/releases.h) */
                HA_SETUP_KNOWN,
        } answer;
        bool is_proxmox, has_pacemaker, lacks_watchdog, is_watchdog_busy;
} HaSetupNode;

typedef struct HaSetup {
        const HaSetupNode *nodes;
        size_t n_nodes;
        bool is_cluster, is_fencing_automatic;
        const char *split_option;  /* membership_get_split_option() */
        const char *fencing_error; /* why `fencing: auto` is not in force, as with too short a timeout; or "" */
} HaSetup;

typedef struct HaHazard {
        const char *code; /* of doctor */
        char object[64], text[320], action[160];
} HaHazard;

typedef VEC(HaHazard) HaHazards;

void ha_hazards_deinit(HaHazards *list);
/* Appends them, the most basic first. 0 or -ENOMEM. */
int ha_hazards_find(const HaSetup *s, HaHazards *ret);
