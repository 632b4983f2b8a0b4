/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Cuts a node off shared storages, and restores its access. `storage` is an id from storage.cfg, and its properties
 * `nodes` and `disable` are ignored. All of these functions are safe to repeat.
 */
#include "base/str.h"
#include "core/job/job.h"

typedef struct CutoffProof {
        char method[128]; /* such as "SCSI reservation"; for a trial write, what was tried */
        char text[STORAGED_ERROR_TEXT];
        bool can_read;     /* a trial write was refused, but a read has succeeded */
        bool is_read_only; /* the storage refused the write as read-only, and not for lack of permission */
        uint64_t end_s;    /* when the storage will end the fence by itself, in seconds since 1970; or 0 */
} CutoffProof;

enum {
        CUTOFF_KEEP_CEPH = 1 << 0, /* the node keeps another pool of that Ceph cluster: don't blocklist it */
};

/*
 * The first function cuts `node` off the storage, and the second undoes that. Both must be called on a node other than
 * `node`. They return 0 once the storage has confirmed the change, and -EOPNOTSUPP if the storage can't fence.
 */
int job_cutoff_storage(Job *j, const char *node, const char *storage, unsigned flags, CutoffProof *ret,
                       struct storaged_error *err);
int job_cutoff_undo(Job *j, const char *node, const char *storage, struct storaged_error *err);

/*
 * Appends the storages whose LUNs are reserved because `node` was separated from the cluster. `fenced` is the record of
 * fenced nodes (core/nodes/fenced.h).
 */
int cutoff_list_reserved(const Core *c, json_object *fenced, const char *node, StrList *ret);

/* Makes `node`, which may be this one, remove its own reservation key. Does nothing for types without keys. */
int job_cutoff_withdraw(Job *j, const char *node, const char *storage, struct storaged_error *err);

enum {
        CUTOFF_E_WRITTEN = 1,
        CUTOFF_E_REFUSED, /* the storage refused the write, or the node does not see the LUN */
};

/*
 * Tests whether `node`, which may be this node, can still write to the storage. The test write is harmless, and
 * activates nothing. An error means that the result is unknown.
 */
int job_cutoff_try(Job *j, const char *node, const char *storage, CutoffProof *ret, struct storaged_error *err);
/*
 * Extends the storage's fences to a new LUN. All nodes register their keys there, and the LUN then refuses the nodes
 * that the other LUNs refuse.
 */
int job_cutoff_extend(Job *j, const char *storage, struct storaged_error *err);
