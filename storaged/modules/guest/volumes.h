/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Maps a guest's files to the volumes that need leases. libvirt's hook, live migration, HA and the tracking of running
 * guests (follow.h) all use this list.
 */
#include "core/job/job.h"
#include "wire/guest.h"

typedef struct GuestVolume {
        char *volid;
        char *path; /* the path by which the guest opens the volume; or NULL */
        enum disk_ref_lease lease;
        bool is_optional, is_backing;
} GuestVolume;

typedef VEC(GuestVolume) GuestVolumes;

void guest_volumes_deinit(GuestVolumes *v);
/* Returns the list's entry for the volume, or NULL. */
GuestVolume *guest_volumes_find(const GuestVolumes *v, const char *volid);
/* Appends each volume once: those that the guest has open if it runs, else those that it would open. */
int job_guest_volumes(Job *j, const Guest *g, GuestVolumes *ret, struct storaged_error *err);
/* Adds the backing files from the overlays' headers, since a definition need not name them. */
int job_guest_add_bases(Job *j, Guest *g, struct storaged_error *err);

/* Whether the guest may write to the drive as a raw disk, although the name of its volume says qcow2. */
bool guest_has_qcow2_name_as_raw(const DiskRef *drive);
/* Returns 1 if the drive's file or device begins with a qcow2 header, and 0 if it does not or can't be read. */
int job_guest_has_qcow2_header(Job *j, const DiskRef *drive, struct storaged_error *err);
/* Returns 1 if the guest may write to the drive, and its file is part of a `guest export`; else 0. */
int job_guest_writes_to_export(Job *j, const DiskRef *drive, struct storaged_error *err);

typedef struct GuestVolumeState {
        bool is_held; /* this node holds the lease */
        /* Nodes may compete for the volume: its storage is shared, and it is not marked as a shared disk. */
        bool is_contested;
        bool is_from_earlier_boot; /* this node has not activated the volume since it has booted */
        bool is_moving, is_migrating;
        bool is_followed; /* the lease is tied to a process, and lapses when that process ends */
} GuestVolumeState;

/*
 * Reads the volume's lease state without a lock. The result may be outdated, so use it only to decide whether a call
 * into core/volume is needed.
 */
int job_guest_volume_state(Job *j, const char *volid, GuestVolumeState *ret, struct storaged_error *err);
/* Returns 1 if storaged is moving the volume, or this node is changing its snapshots; else 0. */
int job_guest_volume_is_switching(Job *j, const char *volid, struct storaged_error *err);
/* Whether the volume's name and storage allow a lease of this kind. */
bool volume_can_have_lease(Core *c, const char *volid, enum disk_ref_lease lease);
