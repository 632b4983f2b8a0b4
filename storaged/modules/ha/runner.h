/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What differs between the types of resources: libvirt runs a domain, and systemd runs a unit. */
#include <sys/types.h>

#include "base/macro.h"
#include "modules/ha-state/report.h"
#include "modules/ha-state/store.h"

#define HA_STOP_TIMEOUT_MAX_S 3600u

typedef struct HaRunner HaRunner;

/* A copy of a resource's configuration, so that a job may keep it. */
typedef struct HaGuest {
        const HaRunner *runner;
        char *id, *name;
        StrList volumes; /* of a unit */
        uint64_t memory; /* of a unit, when it was last looked for */
} HaGuest;

typedef struct HaSighting {
        pid_t pid;         /* of its main process; 0: it has none */
        char cgroup[256];  /* of a unit, or "" */
        uint64_t memory;   /* of a unit; 0: not known */
        bool is_starting;  /* it has no process yet, or is still being cleaned up after */
        bool is_destroyed; /* by virsh destroy */
        bool is_saved;     /* by virsh save, so a start would not restore it */
} HaSighting;

struct HaRunner {
        /* Without `is_thorough` it only looks for the process, and works while libvirt hangs. */
        int (*find)(Job *j, const HaGuest *g, bool is_thorough, HaSighting *ret, struct storaged_error *err);
        /* Refuses a guest that can't fail over. The profile stays unknown if this node does not have it. */
        int (*adopt)(Job *j, const HaGuest *g, bool is_dry_run, HaProfile *ret, struct storaged_error *err);
        /* Fails if it would not start on this node, by the cluster's copy of its definition. Its storages are not
         * checked. -ENODATA: that copy can't be read. */
        int (*check_fit)(Job *j, const char *id, const char *name, struct storaged_error *err);
        /* Appends the volumes that need a lease. `ret_kept`, unless it is NULL, gets those of DISK_REF_LEASE_KEEP. */
        int (*list_volumes)(Job *j, const HaGuest *g, StrList *ret, StrList *ret_kept, struct storaged_error *err);
        /* Makes this node and the cluster agree on its definition and profile. `is_guarded` is its record's. */
        int (*sync)(Job *j, const HaGuest *g, bool is_guarded, struct storaged_error *err);
        /* Fails if a start would lose writes. `was_elsewhere`: it has last run on another node. May be NULL. */
        int (*check_recovery)(Job *j, const HaGuest *g, const HaRecord *record, bool was_elsewhere,
                              struct storaged_error *err);
        /* NULL if a hook does that. `active`: the volumes that a takeover has just activated. */
        int (*activate)(Job *j, const HaGuest *g, const StrList *active, struct storaged_error *err);
        int (*start)(Job *j, const HaGuest *g, struct storaged_error *err);
        /* The seconds that it would get to stop without HA; 0: nothing says so. `is_shutdown`: of the node. */
        unsigned (*get_stop_timeout)(Job *j, const HaGuest *g, bool is_shutdown);
        /* Asks it to shut down. It may return before the guest has ended, and waits `timeout_s` at most. */
        int (*shut_down)(Job *j, const HaGuest *g, unsigned timeout_s, struct storaged_error *err);
        int (*kill)(Job *j, const HaGuest *g, struct storaged_error *err);
        /* Its process has ended, or has failed to start. May be NULL, like the next. */
        int (*clean_up)(Job *j, const HaGuest *g, struct storaged_error *err);
        int (*undefine)(Job *j, const HaGuest *g, struct storaged_error *err);
};

extern const HaRunner ha_domain_runner, ha_unit_runner;

/* Replaces *g, which is zeroed or was set before. 0 or -ENOMEM. */
int ha_guest_set(HaGuest *g, const HaSection *resource);
void ha_guest_deinit(HaGuest *g);
/* The state of the files in which libvirt keeps the domain; all 0 if there is none. */
FsSeen ha_domain_query(const Core *c, const char *name);
/* The same of the status file of a running domain, which also has its hot-plugged disks. */
FsSeen ha_domain_query_live(const Core *c, const char *name);
