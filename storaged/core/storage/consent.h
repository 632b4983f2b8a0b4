/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides which storages storaged may change by itself. On Proxmox VE, a storage that is not managed is only watched,
 * so that a site can install storaged without consequences. Background work asks here before it changes a storage, one
 * of its guests, or a setting of the node for the sake of one. Commands don't ask.
 */
#include "base/str.h"
#include "core/job/job.h"

/* The files in the cluster directory that say which storages are managed, for BackgroundTask.files. */
#define CONSENT_FILES "priv/storaged/managed*"

enum consent_purpose {
        CONSENT_UPKEEP,  /* a setting that protects or serves the storage's guests */
        CONSENT_FENCING, /* a preparation for a fence, such as a reservation key */
};

typedef struct ConsentFacts {
        enum consent_purpose purpose;
        bool is_pve_host;
        bool is_managed;    /* the storage, or another one on the same volume group */
        bool is_fencing_on; /* nodes are fenced without a command */
        bool has_fences;    /* a node is fenced, or was cut off a storage */
} ConsentFacts;

bool consent_is_given(const ConsentFacts *f);
/*
 * Appends the ids of the storages that storaged may change by itself. The caller gives the purpose and the facts about
 * fencing, and this function finds out the others.
 */
int job_consent_list(Job *j, ConsentFacts facts, StrList *ret, struct storaged_error *err);
/* Wakes this node's background tasks that watch CONSENT_FILES. Proxmox VE's cluster file system may not do so. */
void consent_notify(Core *c);
