/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The journal in which the source and the target each record their progress in a migration. A state is stored before
 * its work begins, and that work can be repeated. docs/dev/decisions/0065-guest-migration.md has the table of states.
 */
#include "base/fs.h"
#include "base/vec.h"
#include "core/job/job.h"
#include "core/volume/ticket.h"

#define MIGRATION_ID_SIZE 17

enum migration_state {
        /* The states of the source node. */
        MIGRATION_SENDING,
        MIGRATION_HANDING, /* the migration has ended the source's copy, and the source confirms that to the target */
        MIGRATION_ABORTING,
        MIGRATION_RESTORING, /* the source holds the disks again */
        /* The states of the target node. */
        MIGRATION_WAITING,
        MIGRATION_RESUMING, /* the source has confirmed that its copy has ended */
        MIGRATION_COMMITTING,
        MIGRATION_SETTLING, /* the target now holds the disks */
        /*
         * The target has taken over the guest. The journal is kept in this state until the source has learned that,
         * because a missing journal would mean that the guest was never resumed.
         */
        MIGRATION_TAKEN,
        MIGRATION_STATE_MAX,
};

/* A local disk that the guest takes along (local-disks.h). */
typedef struct LocalDisk {
        char *slot, *format;
        uint64_t vmid, size, needed;
        char *storage;          /* the storage on the target */
        char *from, *from_path; /* the source volume and its path; for a file that is not a volume, both are its path */
        char *to, *to_path;     /* the new volume and its path; set only on the target */
} LocalDisk;

/* An ISO image or a backing file that the target must have under the same path. */
typedef struct LocalMedium {
        char *slot, *path, *fingerprint;
        bool is_base;   /* the file is a backing file, so all of its data is compared */
        bool is_unused; /* the guest opens it only at its next start, so a difference is only a warning */
} LocalMedium;

typedef struct Migration {
        char id[MIGRATION_ID_SIZE];
        enum migration_state state;
        char *name, *uuid;
        char source[NODE_NAME_MAX], target[NODE_NAME_MAX];
        char *upid;
        bool is_online, was_running;
        /*
         * The guest is transient. The source defines it during the migration, or libvirt would forget why it has ended.
         */
        bool is_transient;
        bool has_autostart;
        char *xml;                /* the guest's definition */
        json_object *snapshots;   /* see snapshots.h; or NULL */
        json_object *checkpoints; /* the checkpoints of the guest's backups, for storaged-libvirt; or NULL */
        StrList volumes;          /* the volumes that have migration tickets */
        VEC(LocalDisk) disks;
        VEC(LocalMedium) media;
        FsSeen xml_seen; /* libvirt's file of the definition before `xml` was read; only in the source's memory */
} Migration;

typedef VEC(Migration) Migrations;

void migration_deinit(Migration *m);
void migrations_deinit(Migrations *l);
/* Parses a migration's journal into the zeroed *ret. Fails with -EBADMSG or -ENOMEM. */
int migration_from_json(json_object *o, Migration *ret, struct storaged_error *err);
/* Returns the journal as new JSON, or NULL if memory is short. */
json_object *migration_to_json(const Migration *m);
/* Whether a journal in the state `from` may be written in the state `to`. */
bool migration_may_follow(enum migration_state from, enum migration_state to);
bool migration_is_outgoing(const Migration *m);
/*
 * Returns true if the migration controls the guest. Nothing else may then start the guest, or commit or abort the
 * migration tickets of its volumes.
 */
bool migration_has_guest(const Migration *m);

/* Loads all journals. This and the following functions block, but only on the node's own disk. */
int migrations_load(const Core *c, Migrations *ret, struct storaged_error *err);
/* Replaces *ret with the journal of this id. Fails with -ENOENT if there is none. */
int migration_load(const Core *c, const char *id, Migration *ret, struct storaged_error *err);
/* Finds the migration that controls the guest `name`, and fills the zeroed *ret. Returns 1, or 0 if there is none. */
int migration_find(const Core *c, const char *name, Migration *ret, struct storaged_error *err);
int migration_enter(const Core *c, Migration *m, enum migration_state state, struct storaged_error *err);
int migration_forget(const Core *c, const Migration *m, struct storaged_error *err);

/* Takes the node-local lock that is needed to work on the journal `id`. Returns -EBUSY after waiting `wait_usec`. */
int job_migration_lock(Job *j, const char *id, uint64_t wait_usec, ClusterLock **ret, struct storaged_error *err);
