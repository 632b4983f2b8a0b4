/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether a step may be taken on a snapshot chain that QEMU has open. The rules apply to files and to LVs. */
#include <limits.h>

#include "common/open-files.h"

#define CHAIN_MAX 256
/* The maximum number of snapshots in a chain. libvirt opens at most 200 layers, including a clone's template. */
#define CHAIN_NEW_MAX 198

typedef struct LiveImage {
        char name[NAME_MAX + 1]; /* the snapshot's name, or STORAGED_CHAIN_TOP */
        char on[NAME_MAX + 1];   /* the snapshot that the image's header names as backing file, or "" */
        uint64_t bytes;
        enum HolderState holder; /* how processes on this node have the image open */
} LiveImage;

/* All images of a volume, in any order; also those that are no longer part of its chain. */
typedef struct LiveChain {
        const char *volume;
        LiveImage images[CHAIN_MAX + 1];
        size_t n;
} LiveChain;

enum {
        CHAIN_STEP_E_DONE = 1, /* the chain is already as the step would leave it */
};

bool chain_is_top(const char *name);
const LiveImage *chain_find_image(const LiveChain *c, const char *name);
/* Returns 0 if the step may be taken, CHAIN_STEP_E_DONE if it has been taken already, or a negative errno. */
int chain_step_judge(const LiveChain *c, const struct storaged_chain_spec *spec, STORAGED_ERR);
