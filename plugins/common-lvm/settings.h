/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The settings with which storaged overrides the host's lvm.conf. */
#include <stdio.h>

#include "common-lvm/cmd.h"

enum lvm_access {
        LVM_READS,        /* the command leaves the metadata as it is */
        LVM_WRITES,       /* it changes the metadata */
        LVM_WRITES_MARKED /* it does so under a mark (writer.h), for which all other nodes wait */
};

/* Appends the option --config for `command`. */
void settings_write(FILE *f, const LvmCmd *c, const char *command, enum lvm_access kind);
