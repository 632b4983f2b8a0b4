/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds out whether a guest can still run on other nodes after its disk has moved. */
#include "core/config/config.h"
#include "core/core.h"

/* Whether every node that can use a volume on `from` can also use it on `to`. Both may be NULL. */
bool move_keeps_nodes(const Core *c, const StorageConfig *from, const StorageConfig *to);
/* Whether the storage is shared, and enabled on more than one node. */
bool move_is_on_several_nodes(const Core *c, const StorageConfig *s);
/* Whether a dead node's lock on the disk would prevent a failover on `to`, but not on `from`. Both may be NULL. */
bool move_adds_lasting_lock(const Core *c, const StorageConfig *from, const StorageConfig *to);
