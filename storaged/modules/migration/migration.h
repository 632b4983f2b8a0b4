/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Moves a libvirt guest from this node to another one: a running guest with its memory, a stopped one as a definition.
 * Both nodes keep a journal, and finish or undo a migration by themselves after a crash. The target resumes the guest
 * only on the source's word that its own copy has ended as a result of this migration.
 */
#include "core/job/background-task.h"

/* The texts are borrowed. What is NULL or not `has_…` comes from datacenter.cfg. */
typedef struct MigrationRequest {
        const char *guest; /* its name, id or UUID */
        const char *target;
        const char *type;    /* "secure" or "insecure" */
        const char *network; /* CIDR */
        const char *user;    /* NULL: root@pam */
        bool is_online;      /* without it, a running guest is refused */
        bool is_forced;      /* without it, a guest with devices of this node is refused */
        bool with_local_disks;
        bool restores_snapshots; /* the caller does, from the cluster's copy, if they are too large to be sent */
        bool has_bwlimit;
        uint64_t bwlimit_kib; /* 0: none */
        /* The target has the guest, though libvirt here may hang before it has cleaned up. May be NULL, or repeated. */
        void (*on_taken)(void *userdata);
        void *userdata;
} MigrationRequest;

enum migration_outcome {
        MIGRATION_STAYED,    /* it is here as before, and the target will never resume it */
        MIGRATION_MOVED,     /* the target has it; it is no longer defined here */
        MIGRATION_STOPPED,   /* it ran, but now runs on neither node; it is still defined here */
        MIGRATION_UNSETTLED, /* a node or libvirt does not answer: migration_background_task continues */
};

/*
 * Checks and migrates, with log and progress in the job's task, whether or not the guest is under HA. Stopping the task
 * cancels it. *ret is set in any case; the result is 0 only with MIGRATION_MOVED.
 */
int job_migrate_guest(Job *j, const MigrationRequest *request, enum migration_outcome *ret, struct storaged_error *err);

enum migration_role {
        MIGRATION_NONE,
        MIGRATION_SOURCE, /* don't start, stop or undefine it */
        MIGRATION_TARGET, /* a copy that is here has not been resumed yet, or is being taken over */
};

/*
 * This node's part in an unfinished migration of the guest with that name, also one of an earlier storaged. Once that
 * is MIGRATION_NONE on the source, libvirt tells the outcome: the guest has moved if it is no longer defined.
 */
enum migration_role migration_get_role(Core *c, const char *name);
/*
 * For whoever has decided the guest's place by other evidence: ends this node's part without asking the other node. On
 * the target, a copy that was not resumed is killed. -EBUSY: a task or the background task is still working on it.
 */
int job_migration_abandon(Job *j, const char *name, struct storaged_error *err);

/* Whether a migration will decide the volume's ticket, which must not expire then. */
bool migration_has_volume(Core *c, const char *volid);
/* The rows of GET /nodes/{node}/guests/migrations; a new reference. */
int migration_list(Core *c, json_object **ret, struct storaged_error *err);

/* High availability, which is in a room above. `name` is that of the libvirt domain. */
typedef struct GuestManager {
        /* 1 if it manages the guest, else 0. storaged then starts it neither at boot nor after a failed migration. */
        int (*has)(Job *j, const char *name, struct storaged_error *err);
        /* Takes a user's request to migrate a guest that it has. */
        int (*migrate)(Job *j, const char *name, const char *target, struct storaged_error *err);
        /* On the target, just before any guest is resumed. -EPERM: never; after another error it is asked again. */
        int (*admit)(Job *j, const char *name, struct storaged_error *err);
} GuestManager;

/* The table must be static. */
void migration_set_manager(const GuestManager *manager);

/* Finishes or undoes the migrations that no task works on. */
extern const BackgroundTask migration_background_task;
