/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Replaces volumes in a guest's configuration, which is its <vmid>.conf or its persistent definition in libvirt. */
#include "core/job/job.h"
#include "wire/guest.h"

typedef struct GuestSwitch {
        const char *from, *to;        /* the ids of the old and the new volume */
        const char *to_path, *format; /* the new path as `pvesm path` prints it, and "raw" or "qcow2" */
        bool with_snapshots;          /* the snapshots have moved, too; otherwise their sections keep `from` */
        /* If not 0, only the disk's size in the <vmid>.conf is set to this value, and `to` must equal `from`. */
        uint64_t size;
} GuestSwitch;

/*
 * Returns whether the guest has a stored configuration. Plain QEMU without a <vmid>.conf has none, and neither has a
 * transient domain.
 */
bool guest_has_config(const Guest *g);
/*
 * Replaces all these volumes in one atomic write. Idempotent, and does nothing for a guest without a configuration.
 * Fails with -ESTALE if the configuration names neither volume of a pair, and with -EBUSY if it is locked. After other
 * errors, the configuration may have been written.
 */
int job_guest_switch(Job *j, const Guest *g, const GuestSwitch *pairs, size_t n, struct storaged_error *err);
/* Like job_guest_switch(), for a caller that has the lock of job_guest_lock(). */
int job_guest_switch_locked(Job *j, const Guest *g, const GuestSwitch *pairs, size_t n, struct storaged_error *err);

enum guest_names { GUEST_NAMES_NEITHER, GUEST_NAMES_FROM, GUEST_NAMES_TO };

/*
 * Finds which of the two volumes the guest would use at its next start. A guest without a configuration uses neither.
 */
int job_guest_which(Job *j, const Guest *g, const char *from, const char *to, enum guest_names *ret,
                    struct storaged_error *err);

/* Takes Proxmox VE's lock of the configuration until *ret_fd is closed. Without Proxmox VE, *ret_fd is untouched. */
int job_guest_lock(Job *j, const Guest *g, int *ret_fd, struct storaged_error *err);
/*
 * libvirt's view of its guest (helpers/guest/libvirt/domain.h). *ret is untouched if the domain no longer exists.
 */
int job_guest_domain(Job *j, const Guest *g, json_object **ret, struct storaged_error *err);
/* Locks this node's libvirt definitions. libvirt only replaces whole ones, so two changes would undo each other. */
int job_guest_lock_definitions(Job *j, ClusterLock **ret, struct storaged_error *err);
/* Gives a guest of Proxmox VE a new `vmgenid`, if it has one. The caller has job_guest_lock(). */
int job_guest_renew_vmgenid(Job *j, const Guest *g, struct storaged_error *err);
