/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `guest-domain` keeps in the daemon. */
#include "core/core.h"

typedef struct GuestDomainModuleState {
        json_object *published_domains; /* each guest's state when it was last published (published-domain.c) */
        struct Follower *follower;      /* tracks the disks of running guests (follow.h); NULL without libvirt */
        /* publishes the volumes in use without a lease (publish-running.h) */
        struct RunningPublisher *running_publisher;
        struct Incident *incidents; /* cases of possible data damage, the newest first (incidents.h) */
        struct Removal *removals;   /* the guests whose disks are being checked or taken away (hot-plug/removal.c) */
        json_object *plugged_disks; /* each running guest's disks in its last status file (hot-plug/removal.c) */
        uint64_t links_checked_ns;  /* older definitions have been checked for their links (disk-links.c) */
} GuestDomainModuleState;

GuestDomainModuleState *guest_domain_module_state(const Core *c);
