/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Settings of this node in LVM's configuration: its host id for sanlock, and the program that cuts volumes off when
 * leases are lost.
 */
#include <stdbool.h>

#include <storaged/error.h>

#define LVMLOCAL_FILE "/etc/lvm/lvmlocal.conf"
#define LVM_FILE "/etc/lvm/lvm.conf"

typedef struct LvmLocal {
        unsigned host_id; /* 0: none */
        bool has_kill;    /* lvmlockctl_kill_command is set and not empty */
} LvmLocal;

/* If the file is missing, all settings are unset. -EPROTO: syntax error. */
int lvmlocal_read(const char *path, LvmLocal *ret, struct storaged_error *err);
/*
 * Adds missing settings, and keeps existing ones; -EEXIST if the file has another host id. kill_command NULL: only the
 * host id.
 */
int lvmlocal_write(const char *path, unsigned host_id, const char *kill_command, struct storaged_error *err);
