/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Cuts a node off shared storages and lets it in again. `storage` is an id of storage.cfg; its `nodes` and `disable`
 * don't matter. All of this can be repeated.
 */
#include "base/str.h"
#include "core/job/job.h"

typedef struct CutoffProof {
        char method[128]; /* such as "SCSI reservation"; for a trial write, what was tried */
        char text[STORAGED_ERROR_TEXT];
        bool can_read;     /* a trial write was refused, but a read has succeeded */
        bool is_read_only; /* the storage refused the write as read-only, and not for lack of permission */
} CutoffProof;

enum {
        CUTOFF_KEEP_CEPH = 1 << 0, /* the node keeps another pool of that Ceph cluster: don't blocklist it */
};

/*
 * Cut `node` off the storage, and undo that. Both run on another node. They return 0 once the storage has confirmed the
 * change, and -EOPNOTSUPP if the storage can't fence.
 */
int job_cutoff_storage(Job *j, const char *node, const char *storage, unsigned flags, CutoffProof *ret,
                       struct storaged_error *err);
int job_cutoff_undo(Job *j, const char *node, const char *storage, struct storaged_error *err);

/* Appends the storages whose LUNs are reserved because `node` was separated. `fenced`: core/nodes/fenced.h. */
int cutoff_list_reserved(const Core *c, json_object *fenced, const char *node, StrList *ret);

/* Makes `node`, which may be this one, remove its own reservation key. Does nothing for types without keys. */
int job_cutoff_withdraw(Job *j, const char *node, const char *storage, struct storaged_error *err);

enum {
        CUTOFF_E_WRITTEN = 1,
        CUTOFF_E_REFUSED, /* the storage refused the write, or the node does not see the LUN */
};

/* Makes `node`, which may be this one, try a harmless write, without activating anything. An error proves nothing. */
int job_cutoff_try(Job *j, const char *node, const char *storage, CutoffProof *ret, struct storaged_error *err);
/*
 * Extends the storage's fences to a new LUN. All nodes register their keys there, and the LUN then refuses the nodes
 * that the other LUNs refuse.
 */
int job_cutoff_extend(Job *j, const char *storage, struct storaged_error *err);
