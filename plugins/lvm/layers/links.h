/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The snapshots of a qcow2 volume in order, from the oldest to the volume, according to the headers of the images. */
#include "lvm/lvm.h"
#include "lvm/places.h"

#define LINKS_MAX 256
/* the prefix of a snapshot's tag; its creation time follows, in ms since the epoch */
#define SNAPSHOT_TAG "storaged-snapshot/"
#define ROLLBACK_TAG "storaged-rollback" /* on a volume while its image is recreated */
/* The prefix of a tag that accompanies ROLLBACK_TAG on a thin volume. The name of the target snapshot's LV follows. */
#define ROLLBACK_TO_TAG "storaged-rollback-to/"

typedef struct Link {
        char lv[LVM_NAME_MAX], snap[LVM_NAME_MAX];
        char on[LVM_NAME_MAX]; /* the LV of the snapshot's backing file, or "" */
        bool is_sound;         /* the image's header is valid and names no file outside of the volume group */
        bool has_inner;        /* the image has internal snapshots */
        bool is_deleting;      /* the LV has DELETING_TAG */
        uint64_t bytes;        /* virtual size */
        uint64_t cluster;      /* the size of the image's clusters */
        int64_t time_ms;       /* only for display */
} Link;

typedef struct Links {
        Link links[LINKS_MAX]; /* the snapshots on other branches, then the volume's chain from the oldest */
        size_t n;
        char on[LVM_NAME_MAX];   /* the LV of the volume's own backing file */
        uint64_t bytes;          /* the virtual size of the volume, or 0 if its qcow2 header is invalid */
        uint64_t cluster;        /* the size of the clusters in the volume's own image */
        bool is_overwritten;     /* the volume's own image has lost its qcow2 header to other data */
        bool has_inner;          /* the volume has snapshots inside its image */
        bool has_bitmaps;        /* the volume's own image has bitmaps */
        bool has_old_bitmaps;    /* one of the snapshots has bitmaps */
        char base[LVM_NAME_MAX]; /* the template that the oldest images are based on; or "" */
        char why[400];           /* why the order of the snapshots could not be determined, or "" */
} Links;

/* Reads all snapshots of a volume; the caller frees *ret. A damaged chain is no error, but is described in `why`. */
int links_read(Lvm *l, STORAGED_VOL, Links **ret, STORAGED_ERR);
/* The same for a caller that reads many volumes, and has read the first segments of all LVs. `places` may be NULL. */
int links_read_at(Lvm *l, STORAGED_VOL, const Places *places, Links **ret, STORAGED_ERR);
/* Reads which LV is the backing file of one image, or "". Returns false if that is unknown. */
bool links_read_one(Lvm *l, const char *lv, char ret[static LVM_NAME_MAX]);
/* Reports -EBUSY for an LV with internal snapshots, which an overlay would hide and a merge would spoil. */
int links_refuse_inner(const Lvm *l, const char *lv, STORAGED_ERR);
/* Fails with -EIO if the chain is damaged, because nothing may be changed then. */
int links_need_sound(const Lvm *l, STORAGED_VOL, const Links *all, STORAGED_ERR);
/* Fails with -EIO unless all backing files of `from` are snapshots of the volume. `from` may be on another branch. */
int links_need_own(const Lvm *l, STORAGED_VOL, const Links *all, const Link *from, STORAGED_ERR);
/* Fails with -EBUSY if the snapshot's deletion has begun. */
int links_need_content(const Lvm *l, STORAGED_VOL, const Link *k, STORAGED_ERR);
/* Finds a snapshot by its name, or fails with -ENOENT. */
int links_find(const Lvm *l, STORAGED_VOL, const Links *all, const char *snap, const Link **ret, STORAGED_ERR);
/* The snapshot on that LV, or NULL. */
const Link *links_of(const Links *all, const char *lv);
/* Counts the images whose backing file is that LV. *ret gets the LV of one of them, which may be `volume` itself. */
size_t links_users(const Links *all, const char *lv, const char *volume, const char **ret);
/* The image directly above that LV in the volume's own chain, or NULL if the LV is on another branch. */
const char *links_above(const Links *all, const char *lv, const char *volume);
/* Sorts the snapshots: first those on other branches, then the volume's chain from the oldest. */
void links_sort(Links *all);
