/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The configuration of this node's own LVM: which devices it uses. */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/plugin.h>

typedef struct HostLvm {
        bool scans_lvs;        /* also scans logical volumes, and so guests' disks */
        bool has_filter;       /* a filter or global_filter that rejects anything */
        bool has_devices_file; /* uses only the devices in the devices file */
        bool says_devices;     /* an administrator has set use_devicesfile to any value */
        bool is_ours;          /* storaged has created the devices file */
        bool has_list;         /* a devices file exists, used or not */
        bool uses_lockd;       /* use_lvmlockd */
        bool pins_lockd;       /* lvmlocal.conf sets it, to any value */
        bool issues_discards;  /* issue_discards */
        size_t n_devices;      /* listed */
        char error[160];       /* why a file can't be read; or "" */
} HostLvm;

void host_lvm_read(const struct storaged_host *host, HostLvm *ret);
/* Whether the devices file has the physical volume with this UUID. */
bool host_lvm_lists(const struct storaged_host *host, const char *pv_uuid);
/* Fails if a filter accepts a device under the path `from`, but would reject it under the path `to`. */
int host_lvm_check_rename(const struct storaged_host *host, const char *from, const char *to, STORAGED_ERR);
/* Makes LVM use the devices file, which must exist. */
int host_lvm_limit(const struct storaged_host *host, STORAGED_ERR);
/* Sets use_lvmlockd = 1 in lvmlocal.conf, unless it is in effect. Fails if that file turns it off. */
int host_lvm_use_lockd(const struct storaged_host *host, STORAGED_ERR);
/* Its dry run. Returns 1 if it would change the file, 0 if not, or its refusal. */
int host_lvm_check_lockd(const struct storaged_host *host, STORAGED_ERR);
/* Creates an empty devices file. */
int host_lvm_begin_list(const struct storaged_host *host, STORAGED_ERR);
/* Undoes everything: removes our block from lvmlocal.conf and our devices file. */
int host_lvm_release(const struct storaged_host *host, STORAGED_ERR);
/*
 * Deletes LVM's hints (lvm.conf(5), devices/hints), so that its next command scans all devices. Needed after changing a
 * group, because our own commands don't update the hints.
 */
void host_lvm_forget_hints(const struct storaged_host *host);
