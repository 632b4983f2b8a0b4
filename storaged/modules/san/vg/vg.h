/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Volume groups across the cluster: made on a LUN that all their nodes see, extended, reduced, removed, converted. Each
 * is a task that checks on those nodes before it changes anything on one.
 */
#include "base/clock.h"
#include "base/vec.h"
#include "core/job/job.h"
#include "wire/vg-record.h"

enum vg_work { VG_CREATE = 0, VG_EXTEND, VG_REDUCE, VG_DESTROY, VG_CONVERT, VG_START, VG_ACCEPT, VG_PROTECT };

typedef struct VgCall {
        enum vg_work work;
        const char *vg;
        const char *wwid;    /* create, extend, reduce; accept: several with commas, or NULL */
        const char *locking; /* "sanlock", "dlm", "none"; NULL: create uses what the nodes have */
        const char *wipe;    /* the signature that may be wiped; NULL: none may */
        uint32_t n_paths;    /* that each node must have; 0: for create the most that a node has, else 1 */
        const char *nodes;   /* that use the group, with commas; NULL: those of its storages, or all */
        bool is_off;         /* protect: undo it */
        const char *user;
} VgCall;

/* Checks the call, makes the job a task, takes the lock VG_LOCK_NAME and does the work. */
int job_vg_task(Job *j, const VgCall *call, struct storaged_error *err);
/* *ret: {"vg", "uuid", "locking", …, "nodes": {NODE: {"active", "error"?}}} */
int job_vg_query(Job *j, const char *vg, json_object **ret, struct storaged_error *err);

/* --- for other jobs */

/* The work as a part of a job that has the lock VG_LOCK_NAME, which only VG_PROTECT can do without. */
int job_vg(Job *j, const VgCall *call, struct storaged_error *err);

/* VG_CREATE in its three parts, for such a job that keeps a journal. Call luns_touch() afterwards. */
typedef struct Vg Vg;
/* Everything is copied. NULL: out of memory. */
Vg *vg_new(Core *c, const VgCall *call);
/* `v` may be NULL. */
void vg_free(Vg *v);
/* Checks the LUN and the locks on all nodes, and allows a LUN without a map. Nothing is written to the LUN. */
int job_vg_check_new(Job *j, Vg *v, struct storaged_error *err);
/* Creates the group on this node. */
int job_vg_create(Job *j, Vg *v, struct storaged_error *err);
/* Starts its locks on all nodes. */
int job_vg_start_new(Job *j, Vg *v, struct storaged_error *err);

/* vg-accept.c: records the group that this node sees for these storages, whose locks the job has. */
int job_vg_accept(Job *j, const VgCall *call, const StrList *storages, struct storaged_error *err);
/* "none", unless this node is in a cluster and runs lvmlockd: then the lock manager that it has. */
const char *vg_get_default_locking(const Core *c);

/* All zero: none. */
typedef VEC(ClusterLock *) VgLocks;
/*
 * Waits for the locks of all storages on the group: volumes are made under them, and a group without a lock manager has
 * no others. After a failure *ret may hold some of them; vg_unlock() releases them in each case.
 */
int job_lock_vg(Job *j, const char *vg, VgLocks *ret, struct storaged_error *err);
/* Releases them, in reverse order. */
void vg_unlock(VgLocks *locks);

/* --- pure */

typedef struct VgLunNeeds {
        const char *wipe; /* as in VgCall */
        uint32_t n_paths;
        bool cannot_wipe;          /* the command has no option to wipe a signature, so none is advised */
        bool will_allow;           /* a missing multipath map is no reason, because the LUN will be allowed first */
        const StrList *bystanders; /* nodes that need not answer or see the LUN, but must not use it; or NULL */
} VgLunNeeds;

/*
 * Why a volume group can't use the LUN: appends all reasons, or nothing if it can. `matrix` is luns_cluster_query()'s
 * answer about that LUN. *ret_is_open: a node has it open; without ret_is_open that is a reason. -ENOMEM.
 */
int vg_check_lun(json_object *matrix, const char *wwid, const VgLunNeeds *needs, bool *ret_is_open, StrBuf *reasons);
/* Whether a node sees the LUN but has no multipath map for it. */
bool vg_lun_lacks_map(json_object *matrix, const char *wwid);
/* Whether multipathd has yet to judge one of its paths, as for a few seconds after `lun allow`. */
bool vg_lun_is_settling(json_object *matrix, const char *wwid);
/* Refuses a LUN that is being tested, or whose array has failed the test. `lun` is a row of the matrix, or NULL. */
int job_vg_check_test(Job *j, json_object *lun, struct storaged_error *err);
/* Reads the matrix, and gives such a LUN some time. */
int job_vg_read_lun(Job *j, const char *wwid, json_object **ret, struct storaged_error *err);
