/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes the files of a plain directory the first tree, when a single node becomes a cluster. */
#include "clusterfs/engine/engine.h"

/* The engine must be in local mode. It can be repeated after a crash. Locks are left out. */
int import_directory(Engine *e, const char *dir, struct storaged_error *err);
