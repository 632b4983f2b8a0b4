/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which volumes a guest's files stand for. libvirt's hook, the migration, HA and follow.h all take their list from
 * here. */
#include "core/job/job.h"
#include "wire/guest.h"

typedef struct GuestVolume {
        char *volid;
        char *path; /* by which the guest has it; or NULL */
        enum disk_ref_lease lease;
        bool is_optional, is_backing;
} GuestVolume;

typedef VEC(GuestVolume) GuestVolumes;

void guest_volumes_deinit(GuestVolumes *v);
/* Borrowed, or NULL. */
GuestVolume *guest_volumes_find(const GuestVolumes *v, const char *volid);
/* Appends each volume once: those that the guest has open if it runs, else those that it would open. */
int job_guest_volumes(Job *j, const Guest *g, GuestVolumes *ret, struct storaged_error *err);
/* A definition need not say what lies below an overlay. Adds that from the overlays' headers. */
int job_guest_add_bases(Job *j, Guest *g, struct storaged_error *err);

typedef struct GuestVolumeState {
        bool is_held;      /* by this node */
        bool is_contested; /* its storage is shared, and it is no shared disk */
        bool is_moving, is_migrating;
        bool is_followed; /* its lease lapses with a process */
} GuestVolumeState;

/* Read without a lock, so it only tells whether a call of core/volume is needed. */
int job_guest_volume_state(Job *j, const char *volid, GuestVolumeState *ret, struct storaged_error *err);
/* Whether its name and its storage allow such a lease. */
bool volume_can_have_lease(Core *c, const char *volid, enum disk_ref_lease lease);
