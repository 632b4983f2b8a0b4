/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the cluster directory knows for fencing: the nodes, their addresses and keys, who is fenced, and cluster.cfg. */
#include <storaged/types.h>

#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/nodes/fenced.h"
#include "core/nodes/removed.h"

#define FENCING_STATE_KEY_SIZE 24

enum fencing_mode {
        FENCING_MODE_MANUAL,
        FENCING_MODE_AUTO,
        FENCING_MODE_HA, /* automatic while HA has resources, and otherwise manual */
};

/* The modes' names in cluster.cfg, followed by NULL. */
extern const char *const fencing_mode_names[];

typedef struct FencingOptions {
        enum fencing_mode mode; /* manual if there is an `error` */
        bool is_automatic;      /* follows from the mode, and from whether HA has resources */
        /* Whether a node that Proxmox VE's HA declares dead is fenced on all storages, or on none. The default is
         * between. */
        bool follows_pve_ha, ignores_pve_ha;
        unsigned delay_s, watchdog_s;
        char watchdog[32];
        char error[256]; /* why cluster.cfg is ignored, or "" */
} FencingOptions;

typedef struct FencingState {
        ClusterLock *lock;   /* the cluster's fencing lock, which is needed to save the state; or NULL */
        bool is_cluster;     /* if false, `nodes` lists the directories in nodes/ */
        StrList nodes;       /* the nodes' names, sorted by node id */
        json_object *fenced; /* the record of fenced nodes (core/nodes/fenced.h) */
        /*
         * The record that each present or former member has published about itself: {NODE: {"boot", "addresses",
         * "nvme-host", "watchdog", "cannot-fence"}}.
         */
        json_object *records;
        RemovedNodes removed;
        json_object *host_ids;
        FencingOptions options;
} FencingState;

/*
 * Logs the lines of cluster.cfg that are ignored. Without this task, a mistake in that file would go unnoticed until
 * its options are needed.
 */
extern const BackgroundTask fencing_options_background_task;

typedef struct FencingChange {
        const struct storaged_pair *pairs; /* keys of cluster.cfg; a value of NULL restores the default */
        size_t n_pairs;
} FencingChange;

/* Refuses options with which fencing could not be automatic under HA, whatever their mode is. */
int fencing_check_options_for_ha(const Core *c, const FencingOptions *o, struct storaged_error *err);
/* Writes options into cluster.cfg. Refuses values with which automatic fencing would not be in force. */
int job_fencing_change_options(Job *j, const FencingChange *change, struct storaged_error *err);

void fencing_state_deinit(FencingState *r);
int job_fencing_state_load(Job *j, FencingState *ret, struct storaged_error *err);
/*
 * Loads the fencing state. The defaults of the options depend on whether the cluster has HA resources, and `has_ha`
 * says which case to assume.
 */
int job_fencing_state_load_as(Job *j, bool has_ha, FencingState *ret, struct storaged_error *err);
/* Takes the cluster lock of fencing, and loads the state, which then owns the lock. */
int job_fencing_state_lock(Job *j, FencingState *ret, struct storaged_error *err);
/* Writes the record of fenced nodes. */
int job_fencing_state_save(Job *j, const FencingState *r, struct storaged_error *err);

/* The node's reservation key; "" if it has none. Returns `ret`. */
const char *fencing_state_get_key(const FencingState *r, const Core *c, const char *node,
                                  char ret[static FENCING_STATE_KEY_SIZE]);
/* Returns the Corosync id of a present or former member, or 0 if it is unknown. */
uint32_t fencing_state_get_id(const FencingState *r, const Core *c, const char *node);
/* Returns the string `key` from the record that the node has published, or "" if there is none. */
const char *fencing_state_get_text(const FencingState *r, const char *node, const char *key);
bool fencing_state_has_watchdog(const FencingState *r, const char *node);
/* Whether the node is fenced, or cut off that storage. */
bool fencing_state_is_out(const FencingState *r, const char *node, const char *storage);
bool fencing_state_is_online(const Core *c, const char *node);

/* Builds this node's record from its current boot id, addresses and watchdog state. */
int fencing_state_make_record(bool has_watchdog, json_object **ret);
