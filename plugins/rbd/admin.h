/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Administration of a Ceph cluster, as actions of the type rbd: health, repair, pools. They need no defined storage,
 * but an administrator's key.
 */
#include "common-ceph/ceph-cluster.h"
#include "common-ceph/ceph-mon.h"

typedef struct Admin {
        CephCluster cluster;
        const struct storaged_config *args; /* borrowed */
        bool is_empty_counted;              /* pool_map_counts_empty() before the repair */
} Admin;

extern const struct storaged_action rbd_actions[];
int rbd_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
            storaged_json_fn fn, void *userdata, STORAGED_ERR);

/* Writes a line to the task's log, or to the journal. */
#define admin_log(a, ...) (a)->cluster.host->log((a)->cluster.host->handle, STORAGED_LOG_INFO, __VA_ARGS__)

/* An argument, borrowed; NULL if it is missing or empty. */
const char *admin_get(const Admin *a, const char *key);
/* Appends a formatted string to a JSON array. */
void json_append(json_object *array, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* --- admin-pool.c: reads pools. Callers free the documents. */

typedef struct PoolMap {
        json_object *osd_map; /* osd dump */
        json_object *usage;   /* df */
} PoolMap;

int pool_map_read(Admin *a, PoolMap *ret, STORAGED_ERR);
void pool_map_deinit(PoolMap *m);
/* A pool of `osd dump`, borrowed; NULL, with `err` filled, if there is none of that name. */
json_object *pool_find(const Admin *a, const PoolMap *m, const char *name, STORAGED_ERR);
json_object *pool_usage(const PoolMap *m, const char *name);
/* The number of objects in the pool. */
uint64_t pool_count_objects(const PoolMap *m, const char *name);
/* The number of its applications; *ret_first (may be NULL): one of them, borrowed. */
size_t pool_applications(json_object *pool, const char **ret_first);
/* Erasure coded: it has no omap, so it can't have an rbd_directory. */
bool pool_is_erasure(json_object *pool);

int act_pools(Admin *a, json_object **ret, STORAGED_ERR);

/* Whether this version of Ceph also raises it for empty pools; `check`: from its health, or NULL. */
bool pool_map_counts_empty(const PoolMap *m, json_object *check);
bool pool_is_untagged(const PoolMap *m, json_object *pool, bool is_empty_counted);

/* --- admin-pool-change.c */

int act_pool_create(Admin *a, json_object **ret, STORAGED_ERR);
int act_pool_set(Admin *a, json_object **ret, STORAGED_ERR);
int act_pool_destroy(Admin *a, json_object **ret, STORAGED_ERR);
/* -EBUSY: the pool, a row of `m`, holds or is meant to hold somebody's data. Sets a watch of its own. */
int pool_check_empty(Admin *a, const PoolMap *m, json_object *pool, STORAGED_ERR);
int pool_delete(Admin *a, const char *pool, STORAGED_ERR);
/* Sets the application of the pool, and prepares an rbd pool for images unless it is erasure coded. */
int pool_enable_application(Admin *a, const char *pool, bool is_erasure, const char *application, STORAGED_ERR);

/*
 * --- admin-pool-intent.c: a note about what `ceph pool add` is going to create, so that its leftovers can be
 * removed if it is killed
 */

typedef struct PoolIntent {
        const char *pool, *data, *profile; /* data, profile: "" if there are none */
        const char *client, *keyring;      /* or NULL */
} PoolIntent;

/* Call it before the first change. Nothing of it may exist yet except the user, who is then never removed. */
int pool_intent_begin(Admin *a, const PoolIntent *i, STORAGED_ERR);
/* Call it when everything is created, or undone. */
void pool_intent_end(const Admin *a, const char *pool);
/*
 * Removes what a killed creation of this pool has left, if this is the same cluster. -EBUSY: the pool contains data; it
 * stays, and so does the note.
 */
int pool_intent_undo(Admin *a, const char *pool, STORAGED_ERR);

/* --- admin-evidence.c: finds out what a pool is for */

typedef struct PoolEvidence {
        uint64_t n_rbd, n_cephfs, n_rgw, n_other, n_seen, n_objects;
        uint64_t n_image_data;   /* those of n_rbd that hold what was written to an image */
        bool is_sampled;         /* not all objects were checked */
        char file_system[128];   /* a file system that uses the pool, or "" */
        char storages[256];      /* storages that use it, or "" */
        char other_example[128]; /* an object that belongs to no known application */
        const char *application; /* the result; NULL: uncertain */
        char because[512];       /* the reason */
} PoolEvidence;

/* Only reads. `storages`: names of rbd storages that use this pool, separated by spaces. */
int pool_evidence(Admin *a, const char *pool, uint64_t n_objects, const char *storages, PoolEvidence *ret,
                  STORAGED_ERR);
json_object *pool_evidence_to_json(const PoolEvidence *e);
/* The application of an object, by its name: "rbd", "cephfs", "rgw" or NULL. */
const char *object_application(const char *name);
/* Sets `application` and `because` from the other members. */
void pool_evidence_judge(PoolEvidence *e);

/* --- admin-health.c */

/* Reads the health with details; free *ret. */
int health_read(Admin *a, json_object **ret, STORAGED_ERR);
/* A raised check, borrowed, or NULL. */
json_object *health_find_check(json_object *health, const char *code);
int act_health(Admin *a, json_object **ret, STORAGED_ERR);
int act_status(Admin *a, json_object **ret, STORAGED_ERR);
/* Whether the check is still raised for other reasons than those that were repaired. */
typedef int (*health_other_fn)(Admin *a, bool *ret, STORAGED_ERR);
/* Waits until the cluster no longer raises the check, or until `other` (may be NULL) returns true. -ETIMEDOUT. */
int health_wait_cleared(Admin *a, const char *code, unsigned limit_ms, health_other_fn other, STORAGED_ERR);

/* --- admin-look.c: the read-only views of Proxmox VE's API */

int act_look(Admin *a, json_object **ret, STORAGED_ERR);

/* --- admin-checks.c: a row for each known check */

typedef struct Check {
        const char *code;    /* from Ceph's health, or our own: STORAGED_… */
        const char *meaning; /* what it means for storages */
        const char *advice;  /* what the administrator can do */
        /*
         * Finds details: adds text to `lines`, and names of affected pools to `pools`. NULL: Ceph's detail is enough.
         */
        int (*explain)(Admin *a, json_object *detail, json_object *lines, json_object *pools, STORAGED_ERR);
        /* Repairs the cause, and adds to `steps` what it found and did (or would do). NULL: there is no safe repair. */
        int (*repair)(Admin *a, bool dry_run, json_object *steps, STORAGED_ERR);
        /* For our own checks: whether it is raised. */
        int (*is_there)(Admin *a, bool *ret, STORAGED_ERR);
} Check;

extern const Check checks[]; /* code NULL ends */
const Check *check_find(const char *code);

/* --- admin-repair.c */

int act_repair(Admin *a, json_object **ret, STORAGED_ERR);
int repair_applications(Admin *a, bool dry_run, json_object *steps, STORAGED_ERR);
