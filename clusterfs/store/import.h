/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Imports a plain directory as the initial content of clusterfs, when a single node becomes a cluster. */
#include "clusterfs/engine/engine.h"

/* Imports all files but the locks. The engine must be in local mode. The import can be repeated after a crash. */
int import_directory(Engine *e, const char *dir, struct storaged_error *err);
