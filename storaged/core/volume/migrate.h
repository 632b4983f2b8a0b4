/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Migration of all disks of a guest, and the recovery of migrations that a crash interrupted. */
#include "core/job/background-task.h"
#include "core/volume/records.h"
#include "core/volume/ticket.h"

typedef struct Recovery Recovery;

enum migrate_op {
        MIGRATE_PREPARE,
        MIGRATE_COMMIT,
        MIGRATE_ABORT,
};

typedef int (*migrate_permit_fn)(Core *c, const char *user, const char *volid, struct storaged_error *err);

typedef struct MigrateCall {
        enum migrate_op op;
        const char *volume; /* id; or NULL and vmid */
        uint32_t vmid;      /* all disks of this guest; or 0 */
        const char *target; /* node; NULL only for commit and abort */
        uint64_t life_s;    /* when the ticket expires; 0: the default */
        const char *user;
        migrate_permit_fn permit; /* asked for all volumes before the first one is touched; or NULL */
} MigrateCall;

/*
 * The reply is an array of {"volume", "state", "source"?, "target"?, "expires"?, "node"?, "partner"?}. A guest's disks
 * on storages that are not shared are left alone and have the state "local". If a prepare fails for one disk, those
 * that it has prepared are aborted.
 */
void migrate_call(Core *c, const MigrateCall *call, reply_fn fn, void *userdata);

/* The same for one volume, from a job. */
int job_migrate_volume(Job *j, const MigrateCall *what, struct storaged_error *err);

#define MIGRATE_SETTLE_USEC (3 * USEC_PER_SEC) /* on pmxcfs the other node needs up to a second */
enum { MIGRATE_E_UNSETTLED = 1 };
/* Waits while the volume has a ticket that is decided, but at most that long. Don't hold the volume's lock. */
int job_await_ticket(Job *j, const char *volid, uint64_t usec, struct storaged_error *err);

/* Does what tickets ask of this node: when they change, and every second while it takes part in one. */
extern const BackgroundTask recovery_background_task;
/* What that duty needs in Core.recovery. 0 or -ENOMEM. */
int recovery_new(Recovery **ret, Core *c);
/* Lets the recovery follow the volume's ticket. This is the hook ticket_seen, and needs Core.recovery. */
void recovery_on_ticket(Core *c, const VolumeRecords *v);
/* NULL is fine; returns NULL. */
Recovery *recovery_free(Recovery *r);
