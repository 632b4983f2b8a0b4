/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Fences nodes from an export, by a program that knows the server. */
#include "common/fencing.h"
#include "common-file/filestore.h"
#include "nfs/nfs-link.h"

extern const struct storaged_action nfs_fencing_actions[];

int nfs_fencing_act(Link *l, const FileStore *fs, const FencingCall *f, STORAGED_ERR);
