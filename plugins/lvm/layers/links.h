/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The snapshots of a qcow2 volume in order, from the oldest to the volume, according to the headers of the images. */
#include "lvm/lvm.h"

#define LINKS_MAX 256
#define SNAPSHOT_TAG "storaged-snapshot/"       /* + creation time in milliseconds since the epoch */
#define ROLLBACK_TAG "storaged-rollback"        /* on a volume while its image is recreated */
#define ROLLBACK_TO_TAG "storaged-rollback-to/" /* + the snapshot's LV; with the former, on a thin volume */

typedef struct Link {
        char lv[LVM_NAME_MAX], snap[LVM_NAME_MAX];
        char on[LVM_NAME_MAX]; /* the LV of its backing file; "" */
        bool is_sound;         /* its header is valid and names nothing outside of the volume group */
        bool has_inner;        /* snapshots inside its image */
        bool is_deleting;      /* DELETING_TAG */
        uint64_t bytes;        /* virtual size */
        int64_t time_ms;       /* only for display */
} Link;

typedef struct Links {
        Link links[LINKS_MAX]; /* first those that aren't in the volume's chain, then the chain, oldest first */
        size_t n;
        char on[LVM_NAME_MAX];   /* the LV of the volume's own backing file */
        uint64_t bytes;          /* the virtual size of the volume; 0: its header is not sound */
        bool has_inner;          /* the volume has snapshots inside its image */
        bool has_bitmaps;        /* the volume itself */
        bool has_old_bitmaps;    /* one of its snapshots */
        char base[LVM_NAME_MAX]; /* the template that the oldest images are based on; or "" */
        char why[400];           /* why the chain is unknown; or "" */
} Links;

/* Reads all snapshots; free *ret. A damaged chain is not an error here: see `why`. */
int links_read(Lvm *l, STORAGED_VOL, Links **ret, STORAGED_ERR);
/* The LV of the backing file of one image, or ""; false: unknown. */
bool links_read_one(Lvm *l, const char *lv, char ret[static LVM_NAME_MAX]);
/* -EBUSY for an LV with snapshots inside its image, which an overlay would hide and a merge would spoil. */
int links_refuse_inner(const Lvm *l, const char *lv, STORAGED_ERR);
/* -EIO if the chain is damaged, so nothing may be changed. */
int links_need_sound(const Lvm *l, STORAGED_VOL, const Links *all, STORAGED_ERR);
/* -EIO unless all backing files of this snapshot are snapshots of the volume. It may lie outside the volume's chain. */
int links_need_own(const Lvm *l, STORAGED_VOL, const Links *all, const Link *from, STORAGED_ERR);
/* -EBUSY if its deletion has begun. */
int links_need_content(const Lvm *l, STORAGED_VOL, const Link *k, STORAGED_ERR);
/* -ENOENT: no such snapshot. */
int links_find(const Lvm *l, STORAGED_VOL, const Links *all, const char *snap, const Link **ret, STORAGED_ERR);
/* The snapshot on that LV, or NULL. */
const Link *links_of(const Links *all, const char *lv);
/* The number of images whose backing file is that LV; *ret: the LV of one of them, which may be `volume` itself. */
size_t links_users(const Links *all, const char *lv, const char *volume, const char **ret);
/* The one of them in the volume's own chain; NULL: the LV is on another branch. */
const char *links_above(const Links *all, const char *lv, const char *volume);
/* Sorts the links as described above. */
void links_sort(Links *all);
