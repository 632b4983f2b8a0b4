/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `guest-control` keeps in the daemon. */
#include "core/core.h"

typedef struct GuestControlModuleState {
        uint64_t resume_checked_usec; /* when the guests were last checked for I/O errors (resume.h) */
        struct Pauses *pauses;      /* the guests that an I/O error has paused (pauses.h); NULL until the first check */
        json_object *frozen;        /* the guests that could not be thawed, by their ids (frozen.h) */
        json_object *tuned_files;   /* each process's fingerprints of its large qcow2 files (large-files.h) */
        json_object *being_paused;  /* the guests that are being paused for an outage (outage.h) */
        json_object *moved_volumes; /* by storage: the volumes that pvmove has taken from under their devices */
        StrList dead_maps;          /* the LUNs without paths */
        bool knows_dead_maps;
        uint64_t last_paused_usec; /* when the last of those pauses was done */
} GuestControlModuleState;

GuestControlModuleState *guest_control_module_state(const Core *c);
