/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the cluster directory holds for high availability: the files below ha/, the mode, and the records of the nodes
 * and resources. Any room may read it. Whoever changes any of it holds HA_LOCK, and has read it under that lock.
 *
 * On Proxmox VE the files below ha/ belong to its own manager, so there the store is always empty.
 */
#include "core/job/background-task.h"
#include "modules/ha-state/rules/agent.h"

#define HA_LOCK "storaged-ha"
#define HA_LOCK_WAIT_USEC (20 * USEC_PER_SEC)

/* For WATCHED_FILES(): all that a store is read from. */
#define HA_STORE_FILES "ha", "ha/*", "priv/storaged/ha/guests*", "priv/storaged/ha/nodes*", "priv/storaged/ha/mode.json"

typedef struct HaOrphan {
        char *name; /* of its files */
        HaRecord record;
        enum ha_orphan_fate fate;
} HaOrphan;

typedef struct HaStore {
        ClusterLock *lock; /* needed to write; or NULL */
        StrList names;     /* of the members, sorted */
        int self;          /* this node's index */
        char *texts[HA_FILE_MAX];
        HaConfig config;
        HaPolicy policy; /* it points into this struct, which must not move */
        enum ha_mode mode;
        HaNodeRecord *nodes;   /* one for each of policy.nodes */
        StrList *can_fence;    /* likewise: the storages that can fence the node. A part of its record */
        HaRecord *records;     /* one for each of policy.resources */
        VEC(HaOrphan) orphans; /* the records without a resource that have yet to be released or forgotten */
} HaStore;

extern const char *const ha_mode_names[HA_DISARMED_IGNORE + 1];
extern const char *const ha_node_state_names[HA_NODE_LEFT + 1];
extern const char *const ha_shutdown_names[HA_SHUTDOWN_MIGRATE + 1];

/* A store starts zeroed, and needs this even after a failure. Releases the lock. */
void ha_store_deinit(HaStore *s);

/* A damaged record of a resource counts as missing, so that it is adopted again. That of a node is -EBADMSG. */
int job_ha_store_load(Job *j, HaStore *ret, struct storaged_error *err);
/* The same under HA_LOCK, which it keeps. */
int job_ha_store_lock(Job *j, HaStore *ret, struct storaged_error *err);
/*
 * Loads the record of one resource only; a damaged one is -EBADMSG. `name` is its id, or the name of its domain.
 * *ret_resource is HA_NONE if HA has no such resource, or if this node's domain of that name is another guest.
 * Without resources, this costs one read.
 */
int job_ha_store_load_one(Job *j, const char *name, HaStore *ret, int *ret_resource, struct storaged_error *err);

/* These need the lock. The caller has raised the number. */
int job_ha_store_write_node(Job *j, const HaStore *s, int node, const HaNodeRecord *record, struct storaged_error *err);
int job_ha_store_write_record(Job *j, const HaStore *s, int resource, const HaRecord *record,
                              struct storaged_error *err);
int job_ha_store_write_mode(Job *j, const HaStore *s, enum ha_mode mode, struct storaged_error *err);
/* Removes the record, profile and definition of a resource: after its removal, and before it is added. */
int job_ha_store_forget(Job *j, const HaStore *s, const char *id, struct storaged_error *err);
/* Releases or forgets the orphans. */
int job_ha_store_reconcile_orphans(Job *j, const HaStore *s, struct storaged_error *err);

/* One node's record, zeroed if it has none. Blocks. *ret_can_fence is the caller's, even after a failure. */
int ha_store_read_node(const Paths *p, const char *node, HaNodeRecord *ret, StrList *ret_can_fence,
                       struct storaged_error *err);

/* ha_store_list_owned() of the store as it is now. Without HA it reads nothing. */
int job_ha_store_list_owned(Job *j, const char *node, StrList *ret, struct storaged_error *err);

/* --- these do not wait */

/* The name of a resource's libvirt domain or systemd unit. Borrowed. */
const char *ha_resource_get_name(const HaSection *resource);
/* The resource with this id, or whose domain has this name; or HA_NONE. */
int ha_store_find(const HaStore *s, const char *name);
/* Whether HA decides where and when the resource runs: it is neither ignored nor released. */
bool ha_store_is_managed(const HaStore *s, int resource);
/* Appends the ids of the managed resources that the node owns, or that are on their way to it. 0 or -ENOMEM. */
int ha_store_list_owned(const HaStore *s, const char *node, StrList *ret);
/* Whether two readings have the same members and configuration, so that their indexes agree. */
bool ha_store_has_same_policy(const HaStore *a, const HaStore *b);

/* Whether the cluster has HA resources, as last read by ha_use_background_task. If not, no part of HA does anything. */
bool ha_is_used(const Core *c);
/* When that changes, every background task gets a WAKE_ON_FILE event for ha/resources.cfg. */
extern const BackgroundTask ha_use_background_task;
