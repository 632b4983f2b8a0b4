/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The mount: requests of the kernel, answered from the tree or, for changes, when the engine has an answer. */
#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

#include "clusterfs/engine/engine.h"
#include "clusterfs/status.h"

typedef struct FuseFs FuseFs;

/*
 * Mounts at `dir`; creates the directory, and unmounts what a dead predecessor left. `status` and `engine` must outlive
 * it.
 */
int fusefs_new(sd_event *event, const char *dir, bool cache_listings, Engine *engine, Status *status, FuseFs **ret,
               struct storaged_error *err);
/* Attributes of all files may have changed: another tree was taken, or quorum came or went. */
void fusefs_all_changed(FuseFs *f);
/* Call these from the engine's events of the same names. */
void fusefs_touched(FuseFs *f, const Node *n, uint32_t writer);
void fusefs_removing(FuseFs *f, const Node *n);
void fusefs_ordered(FuseFs *f, uint64_t sequence);
/* Unmounts. */
FuseFs *fusefs_free(FuseFs *f);
DEFINE_CLEANUP(FuseFs *, fusefs_free)
