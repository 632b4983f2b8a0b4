/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Snapshots as a chain of LVs; lvm.h has the operations. */
#include "lvm/layers/links.h"

/* Keeps a volume and its snapshots active on this node while qemu-img runs, which opens every image of the chain. */
typedef struct ChainHold {
        Lvm *l;
        const Links *all;
        char volume[LVM_NAME_MAX];
        enum LvmHold own, links[LINKS_MAX];
} ChainHold;

/* Call chain_let_go() afterwards, also if this fails. `all` must stay valid until then. */
int chain_hold(Lvm *l, const char *volume, const Links *all, ChainHold *ret, STORAGED_ERR);
void chain_let_go(ChainHold *h);

/*
 * The beginning of a change: finishes interrupted ones, and refuses a template, an unknown chain, a disk that is being
 * inflated and, unless `is_live`, a volume that is open. Free *ret.
 */
int chain_begin(Lvm *l, STORAGED_VOL, bool is_live, Links **ret, STORAGED_ERR);

/* Whether a snapshot of that volume can have this name; `buf` gets the snapshot's name. */
bool chain_is_snapshot_of(const char *lv, const char *volume, char buf[static LVM_NAME_MAX]);
/* Makes the volume's LV the snapshot. The new overlay has the volume's name, and is not active. */
int chain_add_overlay(Lvm *l, STORAGED_VOL, Links *all, const char *snap, bool is_live, STORAGED_ERR);
/* Removes the bitmaps of the snapshots, which the caller holds. Once the volume has none, they would answer for it. */
int chain_drop_old_bitmaps(Lvm *l, const Links *all, STORAGED_ERR);

/* Finishes snapshots and rollbacks that were interrupted by a crash. */
int chain_repair(Lvm *l, STORAGED_ERR);
/*
 * The same for one volume before it is used, because another node may have crashed since the storage was activated
 * here. `may_write`: only this node uses the volume; else an interrupted rollback gives -EBUSY.
 */
int chain_reconcile(Lvm *l, STORAGED_VOL, bool may_write, STORAGED_ERR);
/* The part of it for the steps of chain-live.c. */
int chain_reconcile_steps(Lvm *l, STORAGED_VOL, bool may_write, STORAGED_ERR);
/*
 * The action bypass-top: once the guest writes to the snapshot that it has merged its top into, that hides nothing.
 * With `paused_at`, which may be NULL, the snapshot also gives up the room that the merge has not needed.
 */
int chain_bypass_top(Lvm *l, const char *volume, const char *paused_at, STORAGED_ERR);
/*
 * The action empty-merged: empties the top layer of an active volume whose guest has died. The caller must know that
 * the guest had switched to the snapshot. Before that switch, only the top layer has the newest data.
 */
int chain_empty_merged(Lvm *l, const char *volume, const char *snap, STORAGED_ERR);
/* Removes what an interrupted snapshot left of a volume that is being removed. */
void chain_drop_unused(Lvm *l, const char *volume);
/* The action check-merge: what lvm_prepare_merge() would refuse, whatever room there is. */
int chain_check_merge(Lvm *l, STORAGED_VOL, const char *snap, STORAGED_ERR);
/* The action protect-layers: the devices of snapshots become read-only, unless they are open for writing. */
int chain_protect(Lvm *l, STORAGED_VOL, STORAGED_ERR);
/* Lifts that, also if libvirt's hook has done it. Those that a guest has open keep it, except `for_merge`. */
void chain_unprotect(Lvm *l, STORAGED_VOL, bool for_merge);
