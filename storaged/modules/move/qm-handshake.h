/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lets storaged switch the guest's disk in place of `qm disk move`.
 *
 * qm switches a running guest to the target, and writes the configuration a second or two later. After a failover in
 * between, the guest would start on old data. So the storage plugin, which qm loads, holds qm back just before the
 * switch (pve/Storaged/MoveSwitch.pm). The two sides tell each other their progress by empty files in /run/storaged,
 * which outlast a restart of storaged.
 */
#include "modules/move/journal.h"

/* Each step has a file, whose name is the move's prefix, a dot, and the step's name. */
enum handshake_step {
        HANDSHAKE_NONE,      /* qm has not loaded the plugin yet, or has none that takes part */
        HANDSHAKE_UNGUARDED, /* by the plugin: it can't hold this version of qm back */
        HANDSHAKE_GUARDED,   /* by the plugin: it will hold qm back */
        HANDSHAKE_WAITING,   /* by the plugin: qm waits. The plugin removes the file if it gives up */
        HANDSHAKE_SWITCHING, /* storaged has renamed that file, so qm now waits without a limit */
        HANDSHAKE_SWITCHED,
        HANDSHAKE_CANCELLED,
        HANDSHAKE_STEP_MAX,
};

/* The variable of qm's environment that has the prefix. */
#define HANDSHAKE_VARIABLE "STORAGED_MOVE"

/* Returns the beginning of the paths of all files that belong to this run of qm. The caller frees it. */
char *handshake_get_prefix(const Core *c, const MoveDisk *d);
enum handshake_step handshake_read(const Core *c, const MoveDisk *d);
/* Goes from one step to the next. Fails with -ENOENT if the plugin has given up. */
int handshake_advance(const Core *c, const MoveDisk *d, enum handshake_step from, enum handshake_step to,
                      struct storaged_error *err);
/* Removes the files, after qm has ended. */
void handshake_forget(const Core *c, const MoveDisk *d);
