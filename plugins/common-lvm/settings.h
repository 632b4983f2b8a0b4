/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The settings with which storaged overrides the host's lvm.conf. */
#include <stdio.h>

#include "common-lvm/cmd.h"

enum lvm_access {
        LVM_READS,  /* the command leaves the metadata as it is */
        LVM_WRITES, /* the command changes the metadata */
        /* the command changes the metadata under the cluster-wide writer lock, while other nodes wait */
        LVM_WRITES_LOCKED
};

/* Appends the option --config for `command`. */
void settings_write(FILE *f, const LvmCmd *c, const char *command, enum lvm_access kind);
