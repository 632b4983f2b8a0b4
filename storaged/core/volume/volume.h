/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Operations on volumes: this room decides whether, when and where they run; the plugin carries them out. */
#include "core/core.h"
#include "wire/volname.h"

enum volume_op {
        VOLUME_LIST, /* args: contents?, vmid? */
        VOLUME_STAT,
        VOLUME_ALLOC,      /* args: vmid, filename ("" picks), format?, size (bytes), delay? → volid string or UPID */
        VOLUME_FREE,       /* args: delay? → UPID or null */
        VOLUME_RESIZE,     /* args: size (bytes) */
        VOLUME_PATH,       /* args: snapshot? → {"path"} */
        VOLUME_ACTIVATE,   /* args: snapshot?, mode?, force?, dead_nodes?, follow? (only a lease; lease.h) */
        VOLUME_DEACTIVATE, /* args: snapshot?, only_lease? (the volume stays active), follow? */
        VOLUME_HOLDERS,    /* → the lease's holders, then the plugin's */
        VOLUME_SNAPSHOT,
        VOLUME_ROLLBACK,
        VOLUME_DELETE_SNAPSHOT, /* args: snapshot; task */
        VOLUME_LIST_SNAPSHOTS,
        VOLUME_CLONE,    /* args: vmid, snapshot? → volid */
        VOLUME_TEMPLATE, /* → volid */
        VOLUME_RENAME,   /* args: vmid, name? → volid */
        VOLUME_EXPORT,   /* args: format, to (unix:///path), base?, snapshot?, with_snapshots?; task → UPID */
        VOLUME_IMPORT,   /* args: format, from, allow_rename?, with_snapshots?, delete_snapshot?; task → UPID */
        VOLUME_IMPORT_DIFFERENCE, /* args: those of import, base, snapshot?; on top of a volume that has `base` */
        VOLUME_UPLOAD,            /* args: content, filename, path (spooled, removed afterwards); task → UPID */
        VOLUME_SET_ATTRIBUTES,    /* args: notes?, protected? */
        VOLUME_COPY,              /* args: target (volid or storage); task → UPID */
        VOLUME_HEALTH,            /* of the storage, no volname → array of findings */
        VOLUME_REPAIR,            /* likewise; args: code?, dry_run? → array of findings */
        VOLUME_HANDOVER, /* args: step (prepare, commit, abort, recover), target?, life? → {"volume", "state", …} */
        /* These four have the args of the worker's calls (docs/dev/protocol.md). */
        VOLUME_PARTIAL_APPEND,
        VOLUME_PARTIAL_FINISH,
        VOLUME_PARTIAL_DISCARD,
        VOLUME_FETCH,
        VOLUME_LIST_CHAIN,
        VOLUME_STEP_CHAIN, /* args: step, snapshot, target?, size? */
        VOLUME_PARTIAL_LIST,
        VOLUME_PARTIAL_REMOVE,        /* args: key */
        VOLUME_APPLIANCE,             /* args: program → the answer of import-metadata */
        VOLUME_RECLAIM,               /* task → {"reclaimed"} */
        VOLUME_PREPARE_MERGE,         /* args: snapshot; task */
        VOLUME_CHECK_ROLLBACK,        /* args: snapshot */
        VOLUME_CHECK_DELETE_SNAPSHOT, /* args: snapshot */
        VOLUME_OP_MAX,
};

typedef struct VolumeCall {
        enum volume_op op;
        const char *storage;      /* id */
        const char *volname;      /* or NULL where the operation has none */
        json_object *args;        /* borrowed; may be NULL */
        const char *user;         /* NULL: root@pam */
        bool is_part;             /* of a larger task: it gets no task of its own */
        bool has_stopped_writers; /* VOLUME_EXPORT: the caller has seen to it that no guest writes */
        bool is_move;             /* by a move, so marks do not apply */
        bool has_op_lock;         /* by the caller of volume_lock_snapshots() */
        bool is_repeated;         /* after a crash */
        bool is_patient;          /* a question waits through a stall, as starts and changes always do */
        bool is_sync;             /* with a task: the reply is the result, not the UPID */
        int *stream_fd;           /* for the worker, or NULL; set to -EBADF if it was taken */
        json_object **upid; /* or NULL; gets a new reference before volume_call() returns, if a task was started */
        VolumeJob **handle; /* or NULL; points to the operation for as long as that has not answered */
        struct ClusterLock **lock; /* or NULL: from job_lock_volume(); the call takes and releases it */
} VolumeCall;

/* The storage that carries the call out. A guest that was started under a removed id can still release its disks. */
const char *volume_get_storage(Core *c, const VolumeCall *call);
void volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata);
/*
 * Waits for the result; for calls that have no task of their own. A stopped job still waits for the end of a change,
 * but cancels the zeroing of new space.
 */
int job_volume(Job *j, const VolumeCall *call, json_object **ret, struct storaged_error *err);
/* The same as a part of the job's task, for a volume id or a storage id. Takes `args`; NULL: out of memory. */
int job_volume_by_id(Job *j, VolumeCall call, const char *volid, json_object *args, json_object **ret,
                     struct storaged_error *err);

/* Until op_lock_free(), only calls with `has_op_lock` may change or activate the volume here. -EBUSY: a task has it. */
int volume_lock_snapshots(Core *c, const char *storage, const char *volname, OpLock **ret, struct storaged_error *err);
/* volname_parse_leased(), as far as the storage's type supports it. */
int volume_parse_leased(const StorageConfig *s, const char *volname, struct storaged_volname *ret,
                        struct storaged_error *err);
bool volume_is_lease_only(const Core *c, const char *volid);
/* Only for a new snapshot: other tools may have given other names. */
int volume_check_snapshot_name(const char *name, struct storaged_error *err);

/*
 * What a volume id means, without access to the storage; for any type that the schema knows. New reference:
 * {"volid","storage","volname","vtype","name","vmid","basename","basevmid","isBase","format"}; absent values are null.
 */
int volume_info(Core *c, const char *volid, json_object **ret, struct storaged_error *err);
