/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What each node does by itself for fencing: its record, its reservation key, its watchdog, and fencing lost nodes. */
#include "core/core.h"

int fencing_open(Core *c);
/* After the jobs have ended. */
void fencing_close(Core *c);
/* The storages have changed. */
void fencing_look(Core *c);
void fencing_on_members(Core *c);
/* A file in the cluster directory has changed; NULL: any. */
void fencing_on_file(Core *c, const char *path);
/* Whether cluster.cfg has `fencing: auto`. */
bool fencing_is_automatic(const Core *c);
