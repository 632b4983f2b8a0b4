/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An event of a libvirt guest as libvirt's hook reports it, and the functions that record the event on this node. */
#include "core/job/background-task.h"
#include "modules/guest-domain/outdated.h"
#include "modules/guest-domain/saved.h"

enum hook_operation {
        HOOK_MIGRATE, /* the first event on the target node of a migration */
        HOOK_RESTORE, /* saved memory is restored; HOOK_PREPARE follows */
        HOOK_PREPARE,
        HOOK_STARTED,
        HOOK_RECONNECT, /* libvirtd was restarted */
        HOOK_STOPPED,
        HOOK_RELEASE,
        HOOK_OPERATION_MAX,
};

typedef struct HookEvent {
        enum hook_operation operation;
        char *name, *uuid, *xml;
        char *reason;       /* HOOK_RELEASE: "migrated", "saved" and others; "-" from older releases of libvirt */
        char *job, *phase;  /* HOOK_STOPPED: what libvirt was doing with the guest */
        uint64_t time_usec; /* the time of the event, in microseconds since 1970 */
        char *boot;         /* the boot id; together with `clock`, it orders the events of a guest */
        uint64_t clock;
        bool was_booted; /* HOOK_STARTED: neither restored nor migrated */
        bool has_managed_save;
        StrList fingerprint; /* the time and hash of the managed save */
        /* The disks in the guest's definition file. Set for a HOOK_PREPARE that the hook itself has refused. */
        char *stored_disks;
} HookEvent;

/* Describes the start that the event announces. The result borrows from the event. */
static inline StartAttempt hook_event_get_start(const HookEvent *e)
{
        return (StartAttempt) { e->name, e->uuid, e->xml ?: "", e->clock };
}

/* Whether the hook repeats the event after this error. */
static inline bool hook_error_may_pass(int code)
{
        return code == -EAGAIN || code == -EROFS || code == -ENOTCONN || code == -ETIMEDOUT || code == -ETIME ||
               code == -EHOSTDOWN || code == -ECANCELED;
}

void hook_event_deinit(HookEvent *e);
/* Fills a zeroed event. */
int hook_event_from_json(json_object *o, HookEvent *ret, struct storaged_error *err);
/*
 * Records the events that the hook has queued while storaged did not answer, and then the event `e`. Each event is
 * applied only once.
 */
int hook_event_note(Core *c, const HookEvent *e, struct storaged_error *err);
/* Records the hook's queued events when storaged starts, before anything relies on the records. */
extern const BackgroundTask hook_events_background_task;
