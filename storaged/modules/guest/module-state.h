/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `guest` keeps in each Core. Each comment names the file that owns the member. */
#include "base/str.h"
#include "core/module.h"

typedef struct GuestModuleState {
        struct GuestAgents *agents; /* the helper processes (agent.h); NULL until the first call */
        struct GuestCache *guests;  /* the cached configuration files (inventory.h); NULL until the first call */
        sd_event_source *definitions_watch; /* watches libvirt's definitions for changes (domain/definitions.c) */
        int publish_error;                  /* why the list of guests does not fit, or 0 (domain/definitions.c) */
        json_object *published_domains; /* each guest's state when it was last published (domain/published-domain.c) */
        struct Follower *follower;      /* tracks the disks of running guests (follow.h); NULL without libvirt */
        /* publishes the volumes in use without a lease (publish-running.h) */
        struct RunningPublisher *running_publisher;
        uint64_t resume_checked_usec; /* when the guests were last checked for I/O errors (resume.h) */
        struct Pauses *pauses;      /* the guests that an I/O error has paused (pauses.h); NULL until the first check */
        struct Incident *incidents; /* cases of possible data damage, the newest first (incidents.h) */
        json_object *lost_nodes;    /* when each other node was last seen and observed (claim/pve-ha.c) */
        json_object *frozen;        /* the guests that could not be thawed, by their ids (frozen.h) */
        struct Removal *removals;   /* the guests whose disks are being checked or taken away (hot-plug/removal.c) */
        json_object *plugged_disks; /* each running guest's disks in its last status file (hot-plug/removal.c) */
        json_object *tuned_files;   /* each process's fingerprints of its large qcow2 files (large-files.h) */
        json_object *being_paused;  /* the guests that are being paused for an outage (outage.h) */
        json_object *moved_volumes; /* by storage: the volumes that pvmove has taken from under their devices */
        StrList dead_maps;          /* the LUNs without paths */
        bool knows_dead_maps;
        uint64_t last_paused_usec; /* when the last of those pauses was done */
} GuestModuleState;

GuestModuleState *guest_module_state(const Core *c);
