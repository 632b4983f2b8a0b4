/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The store is what the cluster directory holds for high availability: the files below ha/, the mode, and the records
 * of the nodes and resources. Any module may read the store. A writer must hold HA_LOCK, and must have read the store
 * under that lock.
 *
 * On Proxmox VE the files below ha/ belong to its own manager, so there the store is always empty.
 */
#include "core/job/background-task.h"
#include "modules/ha-state/rules/agent.h"

#define HA_LOCK "storaged-ha"
#define HA_LOCK_WAIT_USEC (20 * USEC_PER_SEC)

/* The patterns of all files of the store, for WATCHED_FILES(). */
#define HA_STORE_FILES "ha", "ha/*", "priv/storaged/ha/guests*", "priv/storaged/ha/nodes*", "priv/storaged/ha/mode.json"

typedef struct HaOrphan {
        char *name; /* the base name of the record's files */
        HaRecord record;
        enum ha_orphan_fate fate;
} HaOrphan;

typedef struct HaStore {
        ClusterLock *lock; /* HA_LOCK, which a write needs, or NULL */
        StrList names;     /* the names of the cluster's nodes, sorted */
        int self;          /* this node's index */
        char *texts[HA_FILE_MAX];
        HaConfig config;
        HaPolicy policy; /* points into this struct, which therefore must not move */
        enum ha_mode mode;
        HaNodeRecord *nodes; /* one for each of policy.nodes */
        StrList *can_fence;  /* for each node, the storages that can fence it; stored in the node's record */
        HaRecord *records;   /* one for each of policy.resources */
        /* The records of resources that are no longer configured, and that have yet to be released or deleted. */
        VEC(HaOrphan) orphans;
} HaStore;

extern const char *const ha_mode_names[HA_DISARMED_IGNORE + 1];
extern const char *const ha_node_state_names[HA_NODE_LEFT + 1];
extern const char *const ha_shutdown_names[HA_SHUTDOWN_MIGRATE + 1];

/* Frees the store, and releases its lock. A store starts zeroed, and needs this call even after a failure. */
void ha_store_deinit(HaStore *s);

/*
 * Reads the store. A damaged resource record counts as missing, so that the guest is adopted again. A damaged node
 * record gives -EBADMSG.
 */
int job_ha_store_load(Job *j, HaStore *ret, struct storaged_error *err);
/* Takes HA_LOCK and reads the store, which keeps the lock. */
int job_ha_store_lock(Job *j, HaStore *ret, struct storaged_error *err);
/*
 * Loads HA's configuration and the record of only one resource. `name` is the resource's id, or the name of its domain.
 * A damaged record gives -EBADMSG. *ret_resource is HA_NONE if HA has no such resource, or if this node's domain of
 * that name is another guest. In a cluster without HA resources, only one file is read.
 */
int job_ha_store_load_one(Job *j, const char *name, HaStore *ret, int *ret_resource, struct storaged_error *err);

/* These functions write to the store, which must be locked. The caller must have raised the record's version number. */
int job_ha_store_write_node(Job *j, const HaStore *s, int node, const HaNodeRecord *record, struct storaged_error *err);
int job_ha_store_write_record(Job *j, const HaStore *s, int resource, const HaRecord *record,
                              struct storaged_error *err);
int job_ha_store_write_mode(Job *j, const HaStore *s, enum ha_mode mode, struct storaged_error *err);
/*
 * Removes the record, profile and definition of a resource. Call this after removing a resource, and before adding one.
 */
int job_ha_store_forget(Job *j, const HaStore *s, const char *id, struct storaged_error *err);
/* Releases or deletes the records whose resources are no longer configured. */
int job_ha_store_reconcile_orphans(Job *j, const HaStore *s, struct storaged_error *err);

/* Reads a node's record, which is zeroed if missing. This call blocks. The caller always frees *ret_can_fence. */
int ha_store_read_node(const Paths *p, const char *node, HaNodeRecord *ret, StrList *ret_can_fence,
                       struct storaged_error *err);

/* Reads the store, and calls ha_store_list_owned(). Without HA, nothing is read. */
int job_ha_store_list_owned(Job *j, const char *node, StrList *ret, struct storaged_error *err);

/* --- looking up resources in a loaded store; these functions never block */

/* The name of a resource's libvirt domain or systemd unit. Borrowed. */
const char *ha_resource_get_name(const HaSection *resource);
/* The resource with this id, or whose domain has this name; or HA_NONE. */
int ha_store_find(const HaStore *s, const char *name);
/* Whether HA decides where and when the resource runs: it is neither ignored nor released. */
bool ha_store_is_managed(const HaStore *s, int resource);
/* Appends the ids of the managed resources that the node owns or is about to receive. */
void ha_store_list_owned(const HaStore *s, const char *node, StrList *ret);
/*
 * Returns whether two loaded stores have the same cluster members and configuration, so that their node and resource
 * indexes agree.
 */
bool ha_store_has_same_policy(const HaStore *a, const HaStore *b);

/* Whether the cluster has HA resources, as last read by ha_use_background_task. If not, no part of HA does anything. */
bool ha_is_used(const Core *c);
/* Updates ha_is_used(). After a change, every background task gets a WAKE_ON_FILE event for ha/resources.cfg. */
extern const BackgroundTask ha_use_background_task;
