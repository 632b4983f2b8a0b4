/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the layers that libvirt would open for a disk of a stopped guest. libvirt prefers the definition's
 * <backingStore> to the images' headers, so a copy that follows only the headers may read other data than the guest.
 */
#pragma once

#include "core/job/job.h"
#include "wire/guest.h"

enum chain_origin {
        CHAIN_OF_STORAGE, /* the volume, its snapshots and its template, which is what its storage exports */
        CHAIN_IN_HEADERS, /* the layers that the headers name, which no storage knows */
        CHAIN_LISTED,     /* the layers that the definition lists */
        CHAIN_CONFLICT,   /* the definition lists other layers in place of the volume's snapshots */
};

/*
 * Decides without I/O. `chain` is the helper's answer to "chain". `volume` is the storage's description of the top
 * layer, or NULL if that is not a volume.
 */
enum chain_origin chain_judge(json_object *chain, json_object *volume);

typedef struct DiskChain {
        enum chain_origin origin;
        bool lists_backing; /* the definition names a backing file or a data file */
        char *qemu_name;    /* the name by which QEMU opens the layers; NULL if one is neither a file nor a device */
} DiskChain;

void disk_chain_deinit(DiskChain *chain);
/* Reads the chain of a disk of a guest of this node. Fails instead of returning CHAIN_CONFLICT. */
int job_disk_chain_read(Job *j, const Guest *g, const char *slot, DiskChain *ret, struct storaged_error *err);
