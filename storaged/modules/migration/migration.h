/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Migrates a libvirt guest from this node to another. A running guest moves with its memory. For a stopped guest, only
 * the definition moves.
 *
 * Both nodes record their progress in a journal, and finish or undo the migration by themselves after a crash. The
 * target resumes the guest only after the source has confirmed that its own copy has ended as a result of this
 * migration.
 */
#include "core/job/background-task.h"

/*
 * The parameters of a migration. The texts are borrowed. An option that is NULL, or whose `has_` flag is false, comes
 * from datacenter.cfg.
 */
typedef struct MigrationRequest {
        const char *guest; /* its name, id or UUID */
        const char *target;
        const char *type;    /* "secure" or "insecure" */
        const char *network; /* the network to migrate over, in CIDR notation */
        const char *user;    /* NULL: root@pam */
        bool is_online;      /* if false, a running guest is refused */
        bool is_forced;      /* if false, a guest that uses passed-through host devices is refused */
        bool with_local_disks;
        bool restores_snapshots; /* the caller restores snapshots that are too large to send, from the cluster's copy */
        bool has_bwlimit;
        uint64_t bwlimit_kib; /* the bandwidth limit; 0 means unlimited */
        /*
         * Called when the target has the guest, before libvirt on this node cleans up and may hang. May be NULL, and
         * may be called again.
         */
        void (*on_taken)(void *userdata);
        void *userdata;
} MigrationRequest;

enum migration_outcome {
        MIGRATION_STAYED,    /* the guest is here as before, and the target will never resume it */
        MIGRATION_MOVED,     /* the target has the guest, which is no longer defined here */
        MIGRATION_STOPPED,   /* the guest ran, but now runs on neither node; it is still defined here */
        MIGRATION_UNSETTLED, /* a node or libvirt does not answer: migration_background_task continues */
};

/*
 * Checks and migrates a guest, whether or not HA manages it. The log and the progress go to the job's task, and
 * stopping that task cancels the migration. *ret is always set. Returns 0 only if *ret is MIGRATION_MOVED.
 */
int job_migrate_guest(Job *j, const MigrationRequest *request, enum migration_outcome *ret, struct storaged_error *err);

enum migration_role {
        MIGRATION_NONE,
        MIGRATION_SOURCE, /* the guest is leaving: don't start, stop or undefine it */
        MIGRATION_TARGET, /* a copy that is here has not been resumed yet, or is being taken over */
};

/*
 * Returns this node's role in an unfinished migration of the named guest, including a migration from before storaged
 * was restarted. Once the role on the source is MIGRATION_NONE, libvirt shows the outcome: the guest has moved if it is
 * no longer defined.
 */
enum migration_role migration_get_role(Core *c, const char *name);
/*
 * Ends this node's part in the guest's migration without asking the other node. The caller must know from other
 * evidence on which node the guest belongs. On the target, a copy that was not resumed is killed. Returns -EBUSY if a
 * task or the background task is still working on the migration.
 */
int job_migration_abandon(Job *j, const char *name, struct storaged_error *err);

/*
 * Returns whether an unfinished migration will commit or abort the volume's migration ticket. If so, the ticket must
 * not expire.
 */
bool migration_has_volume(Core *c, const char *volid);
/* The rows of GET /nodes/{node}/guests/migrations; a new reference. */
int migration_list(Core *c, json_object **ret, struct storaged_error *err);

/* The functions through which the module `ha` takes part in migrations. `name` is that of the libvirt domain. */
typedef struct GuestManager {
        /*
         * Returns 1 if HA manages the guest, else 0. storaged starts such a guest neither at boot nor after a failed
         * migration.
         */
        int (*has)(Job *j, const char *name, struct storaged_error *err);
        /* Takes a user's request to migrate a guest that HA manages. */
        int (*migrate)(Job *j, const char *name, const char *target, struct storaged_error *err);
        /*
         * Called on the target, just before any guest is resumed. -EPERM forbids that for good; after another error the
         * call is repeated.
         */
        int (*admit)(Job *j, const char *name, struct storaged_error *err);
} GuestManager;

/* Registers HA's functions. The table must be static. */
void migration_set_manager(const GuestManager *manager);

/* Finishes or undoes the migrations that no task works on. */
extern const BackgroundTask migration_background_task;
