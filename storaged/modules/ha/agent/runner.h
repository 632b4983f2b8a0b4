/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operations that depend on a resource's type: libvirt runs a domain, and systemd runs a unit. */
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
        StrList volumes; /* a unit's volumes */
        uint64_t memory; /* a unit's memory limit at the last inspection */
} HaGuest;

typedef struct HaSighting {
        pid_t pid;         /* the guest's main process, or 0 */
        char cgroup[256];  /* a unit's control group, or "" */
        uint64_t memory;   /* a unit's memory limit, or 0 if unknown */
        bool is_starting;  /* the guest has no process yet, or its cleanup is still running */
        bool is_destroyed; /* `virsh destroy` has ended the guest */
        bool is_saved;     /* `virsh save` has ended the guest, so a start would not restore its memory */
} HaSighting;

struct HaRunner {
        /* Gets the guest's state. Without `is_thorough`, this only finds the process, and works while libvirt hangs. */
        int (*find)(Job *j, const HaGuest *g, bool is_thorough, HaSighting *ret, struct storaged_error *err);
        /*
         * Prepares the guest for HA, and fails if it can't fail over. The profile in *ret stays unknown if this node
         * does not have the guest.
         */
        int (*adopt)(Job *j, const HaGuest *g, bool is_dry_run, HaProfile *ret, struct storaged_error *err);
        /*
         * Fails if the cluster's definition of the guest would not start on this node. Storages are not checked.
         * Returns -ENODATA if the definition can't be read. *accepted is a note that the runner keeps from one check of
         * the guest to the next.
         */
        int (*check_fit)(Job *j, const char *id, const char *name, char **accepted, struct storaged_error *err);
        /*
         * Appends the volumes that need a lease. `ret_kept`, unless it is NULL, gets the volumes that a start does not
         * need, but merging an overlay does (DISK_REF_LEASE_KEEP).
         */
        int (*list_volumes)(Job *j, const HaGuest *g, StrList *ret, StrList *ret_kept, struct storaged_error *err);
        /*
         * Makes this node and the cluster agree on the guest's definition and profile. `is_guarded` is from the record.
         */
        int (*sync)(Job *j, const HaGuest *g, bool is_guarded, struct storaged_error *err);
        /*
         * Fails if a start would lose writes. `was_elsewhere` means that the guest last ran on another node. Optional.
         */
        int (*check_recovery)(Job *j, const HaGuest *g, const HaRecord *record, bool was_elsewhere,
                              struct storaged_error *err);
        /*
         * Activates the guest's volumes, except those in `active`, which a takeover has activated already. This pointer
         * is NULL if a hook activates the volumes.
         */
        int (*activate)(Job *j, const HaGuest *g, const StrList *active, struct storaged_error *err);
        int (*start)(Job *j, const HaGuest *g, struct storaged_error *err);
        /* Returns the guest's stop timeout outside HA, or 0 if it has none. `is_shutdown` means that the node stops. */
        unsigned (*get_stop_timeout)(Job *j, const HaGuest *g, bool is_shutdown);
        /* Asks the guest to shut down. This may return before the guest has ended, and waits `timeout_s` at most. */
        int (*shut_down)(Job *j, const HaGuest *g, unsigned timeout_s, struct storaged_error *err);
        int (*kill)(Job *j, const HaGuest *g, struct storaged_error *err);
        /* Cleans up after the guest has ended or failed to start. This function and `undefine` are optional. */
        int (*clean_up)(Job *j, const HaGuest *g, struct storaged_error *err);
        int (*undefine)(Job *j, const HaGuest *g, struct storaged_error *err);
};

extern const HaRunner ha_domain_runner, ha_unit_runner;

/* Copies the resource's configuration to *g, which must be zeroed or have been set before. */
void ha_guest_set(HaGuest *g, const HaSection *resource);
void ha_guest_deinit(HaGuest *g);
/* The state of the files in which libvirt keeps the domain; all 0 if there is none. */
FsSeen ha_domain_query(const Core *c, const char *name);
/* Returns the state of a running domain's status file, which also lists hot-plugged disks. */
FsSeen ha_domain_query_live(const Core *c, const char *name);
