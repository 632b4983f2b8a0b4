/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Gives access to a volume's lease, migration ticket and move state, under all ids that its storage has or had
 * (core/storage/storage-aliases.h).
 */
#include "core/volume/invariants.h"
#include "core/volume/operation-lock.h"
#include "core/volume/move-state.h"
#include "core/volume/ticket.h"

/* One id of the volume, and what was found under it. */
typedef struct VolumeId {
        char volid[VOLID_MAX];
        char holders[2][NODE_NAME_MAX];
        bool has_move_state;
        bool is_apart;   /* this id has turned out to name another volume */
        bool is_removed; /* this id's storage was removed */
        /*
         * The lease under this id is read but never written, for example because this id's storage is shared and the
         * caller's is not.
         */
        bool is_foreign;
} VolumeId;

typedef struct VolumeRecords {
        char volid[VOLID_MAX]; /* as the caller gave it */
        Lease lease;
        Ticket ticket;
        /* What was last read or written. A write is checked against it; see invariants.h. */
        LeaseHolders stored_holders;
        Ticket stored_ticket;
        struct {
                enum volume_move_phase state;
                char volume[VOLID_MAX], to[VOLID_MAX], node[NODE_NAME_MAX];
                char snapshot[64];    /* of a merge */
                bool is_of_this_boot; /* a merge: it has begun in the present boot of the node that reads this */
                bool is_guarded;
                int64_t ctime; /* the move state applies only if the volume has this ctime; 0 accepts any */
                /*
                 * The start time of a rollback that storaged will finish by itself after a crash, or 0 if there is
                 * none.
                 */
                uint64_t resumable_since;
        } move_state;
        OpLocks holds;
        /*
         * The error to report if the same data has another lease that can't be merged into `lease`. Otherwise its code
         * is 0.
         */
        struct storaged_error conflict;
        bool is_local; /* its storage is not shared */
        bool is_moving, is_shared_disk;
        bool is_fenced; /* this node is fenced */
        /*
         * The index in `ids` of the id under which this node is added to the lease. That is the migration ticket's id,
         * or else the id that the caller gave.
         */
        size_t home;
        size_t n_ids;
        VolumeId ids[]; /* the id that the caller gave comes first */
} VolumeRecords;

/* Reads all records of a volume into *ret, which the caller frees. Only the volume's lock keeps them from changing. */
int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
/*
 * Like job_read_records(), but the first function reads only the lease and the migration ticket, and the second only
 * the move state.
 */
int job_read_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
int job_read_move_state(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
/*
 * Like job_read_lease(), but uses the file cache on clusterfs. Use it for monitoring, and read the lease again before
 * acting on it.
 */
int job_recall_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);

enum records_part {
        RECORDS_LEASE,
        RECORDS_TAKEOVER, /* the lease, taken from other nodes with proof, or given back to them */
        RECORDS_TICKET,
        RECORDS_SHARED_DISK,
        RECORDS_NO_MOVE_STATE, /* removes the move states that were found */
};

/*
 * Stores the record that `part` selects, such as the lease, with its content in `v`. Writes nothing if the volume's
 * lock was lost, or if the change breaks an invariant.
 */
int job_store_records(Job *j, VolumeRecords *v, enum records_part part, const ClusterLock *lock,
                      struct storaged_error *err);

/*
 * Returns false if the record is a lease or a migration ticket with invalid content. Records of all other kinds count
 * as valid.
 */
bool volume_record_is_valid(const RecordKind *kind, json_object *record);
