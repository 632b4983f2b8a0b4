/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps the files of snapshots read-only for libvirt's QEMU, because `virsh blockcommit` without --shallow would merge
 * the guest's data into the oldest one. A node without libvirt leaves the modes alone: Proxmox VE's own merges write to
 * those files, and a share that maps root to another user would refuse that.
 */
#include "common-file/chain.h"

/* Takes the write permission from all snapshots of the volume. A failure is ignored, as some shares forbid chmod. */
void chain_protect_snapshots(FileStore *fs, STORAGED_VOL);
/* Lets the owner write to a file of a chain again. After a failure, the write reports the error. */
void chain_allow_writing(FileStore *fs, const char *rel);
