/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * `guest recover`: brings the libvirt guest of an offline node to this node, from the cluster's copy of its definition.
 */
#include "core/job/job.h"

typedef struct RecoverOptions {
        /* The administrator states that the node is off, and that the guest has not switched to a copy of any disk. */
        bool is_forced;
        bool only_defines; /* the guest is not started, so that its definition can be corrected first */
} RecoverOptions;

/* `guest` is a name or a UUID. */
int job_recover_guest(Job *j, const char *guest, RecoverOptions options, struct storaged_error *err);
