/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `guest` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct GuestModuleState {
        struct GuestAgents *agents;                 /* agent.h; NULL until the first call */
        struct GuestCache *guests;                  /* inventory.h; NULL until the first call */
        sd_event_source *definitions_watch;         /* domain/definitions.c */
        json_object *published_domains;             /* domain/published-domain.c */
        struct Follower *follower;                  /* follow.h; NULL without libvirt */
        struct RunningPublisher *running_publisher; /* publish-running.h */
        uint64_t resume_checked_usec;               /* resume.h */
        struct Pauses *pauses;                      /* pauses.h; NULL until the guests are first checked */
        struct Incident *incidents;                 /* incidents.h; the newest first */
} GuestModuleState;

GuestModuleState *guest_module_state(const Core *c);
