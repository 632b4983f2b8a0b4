/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides which logical volumes of a LUN's copy make up a state of a disk. The array may have made the copy in the
 * middle of any operation, and storaged's journals are not on the LUN. So only the names, the tags and the images'
 * headers decide. Does no I/O of its own.
 */
#include "common-lvm/store.h"
#include "lvm/layers/links.h"

/* The volume group as the copy has it. Everything is borrowed. */
typedef struct CopyGroup {
        const char *name;
        const VgLv *lvs; /* sorted by name */
        size_t n_lvs;
        int (*read_header)(void *userdata, const char *lv, ImageInfo *ret);
        void *userdata;
        /* Proxmox VE merges the snapshots. It lets a guest write to the merged snapshot before the LUN shows that. */
        bool is_of_proxmox;
} CopyGroup;

typedef struct CopyRequest {
        const char *volume;
        const char *snapshot; /* NULL for the disk's current state */
        const char *layer;    /* a logical volume of the disk that the administrator has chosen as the top; or NULL */
} CopyRequest;

typedef struct CopyChain {
        const VgLv *layers[LINKS_MAX + 2]; /* from the top down; a raw volume has one */
        size_t n;
        bool is_qcow2;
        uint64_t bytes; /* the size that the guest sees */
} CopyChain;

/* Finds the layers, or refuses unless they are certain to give a state that the disk had. -ENOENT: there is none. */
int copy_resolve(const CopyGroup *g, const CopyRequest *request, CopyChain *ret, STORAGED_ERR);
/* Gets the name of the volume to which the logical volume belongs. Returns false if it belongs to none. */
bool copy_get_volume(const VgLv *lv, char ret[static LVM_NAME_MAX]);
/* Iterates over the snapshots of a volume: pass NULL, and then the previous result. `ret_name` gets the snapshot's
 * name. */
const VgLv *copy_next_snapshot(const CopyGroup *g, const char *volume, const VgLv *previous,
                               char ret_name[static LVM_NAME_MAX]);
