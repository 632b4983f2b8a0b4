/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the records say about a volume, under all ids that its storage has or had (core/storage/storage-aliases.h). */
#include "core/volume/operation-lock.h"
#include "core/volume/move-state.h"
#include "core/volume/ticket.h"

/* One id of the volume, and what was found under it. */
typedef struct VolumeId {
        char volid[VOLID_MAX];
        char holders[2][NODE_NAME_MAX];
        bool has_mark;
        bool is_apart;   /* it has turned out to be another volume */
        bool is_removed; /* its storage */
        bool is_foreign; /* its storage is shared and ours is not, so its lease is only read */
} VolumeId;

typedef struct VolumeRecords {
        char volid[VOLID_MAX]; /* as the caller gave it */
        Lease lease;
        Ticket ticket;
        struct {
                enum volume_move_phase state;
                char volume[VOLID_MAX], to[VOLID_MAX], node[NODE_NAME_MAX];
                int64_t ctime;            /* that the volume must have for the mark to count; 0: any */
                uint64_t resumable_since; /* of a rollback that is finished after a crash; else 0 */
        } move_state;
        OpLocks holds;
        struct storaged_error rival; /* with a code: the data has another lease, which can't become part of `lease` */
        bool is_local;               /* its storage is not shared */
        bool is_moving, is_shared_disk;
        bool is_fenced; /* this node is */
        size_t home;    /* the id under which this node enters the lease: that of the ticket, or else the caller's */
        size_t n_ids;
        VolumeId ids[]; /* the caller's comes first */
} VolumeRecords;

/* The caller frees *ret. Each record is replaced atomically, but only the volume's lock keeps it from changing. */
int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
/* The same, but only the lease and its ticket are read; or only the mark. */
int job_read_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
int job_read_move_state(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
/* As job_read_lease(), but from memory on clusterfs: for a watcher, which reads them again before it acts. */
int job_recall_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);

enum records_part {
        RECORDS_LEASE,
        RECORDS_TICKET,
        RECORDS_SHARED_DISK,
        RECORDS_NO_MOVE_STATE, /* removes the marks that were found */
};

/* Writes one part as it is in `v`, unless the volume's lock was lost. */
int job_store_records(Job *j, VolumeRecords *v, enum records_part part, const ClusterLock *lock,
                      struct storaged_error *err);

/* For a record of any kind: false if it is a lease or a ticket whose content makes no sense. */
bool volume_record_is_valid(const RecordKind *kind, json_object *record);
