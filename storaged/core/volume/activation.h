/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Activation of volumes and their migration between nodes: leases and tickets around the plugin's calls. */
#include "core/volume/ticket.h"
#include "core/volume/volume-job.h"

typedef struct Activation Activation;

/* Takes over a job (VOLUME_ACTIVATE, _DEACTIVATE, _HOLDERS, _HANDOVER) and ends it. */
void activation_begin(VolumeJob *j);
Activation *activation_free(Activation *a);

/* Calls `then`, or ends the job with -EBUSY if another node holds the volume or it is being migrated. */
void activation_check_writer(VolumeJob *j, void (*then)(VolumeJob *j));
/* Under the lock: takes a free lease for a merge, and returns it. */
void activation_borrow(VolumeJob *j, void (*then)(VolumeJob *j));
void activation_give_back(VolumeJob *j, void (*then)(VolumeJob *j));
/* The volume no longer exists under this name: removes its lease if this node holds it, and calls `then`. */
void activation_forget(VolumeJob *j, void (*then)(VolumeJob *j));

/* The records of a shared volume, read without its storage's lock: they may be outdated. */
typedef struct VolumeRecords {
        char volid[VOLID_MAX];
        Lease lease;
        Ticket ticket;
} VolumeRecords;

/* May be called by a thread. */
int volume_records_load(const Paths *p, const char *volid, VolumeRecords *ret, struct storaged_error *err);
/* What this node has to do for a volume with a ticket, apart from its expiry. */
enum ticket_step activation_look(Core *c, const VolumeRecords *records);
