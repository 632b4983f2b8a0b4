/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What is wrong with the nodes and resources of HA at the moment. */
#include "core/job/job.h"
#include "core/problem/problem.h"

/* Adds HA's problems to the list. If HA is used, this waits for the cluster directory. */
void problems_of_ha(Problems *list);

enum guest_fate {
        FATE_RESTARTED, /* the guest runs on another node */
        FATE_WAITING,   /* HA has yet to restart the guest */
        FATE_STRANDED,  /* nothing will restart the guest */
};

/* A callback that receives what has become of one guest of a lost node. `id` is the resource's id without its type. */
typedef int (*guest_fate_fn)(void *userdata, const char *id, const char *name, const char *node, enum guest_fate fate);
/* Calls `fn` for each resource that should run, and that the offline node had when it was lost. */
int job_ha_each_fate(Job *j, const char *lost, guest_fate_fn fn, void *userdata, struct storaged_error *err);
