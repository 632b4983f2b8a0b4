/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Handles the definition that a node still has of a guest that was recovered elsewhere. That definition lacks all later
 * changes, so the node must not start it. A definition that was stored after the recovery is intended, and stays.
 */
#include "core/job/background-task.h"
#include "wire/guest.h"

/*
 * Records that this node has taken the guest from g->node. `xml` is the definition with which the guest is started, or
 * NULL if it stays stopped.
 */
int job_superseded_note(Job *j, const Guest *g, const char *xml, struct storaged_error *err);
/* Fails with -ESTALE if this node's definition is outdated because the guest was recovered on another node. */
int job_superseded_check(Job *j, const Guest *g, struct storaged_error *err);
/* Undefines the local guests that were recovered on other nodes, and keeps a copy of each definition. */
extern const BackgroundTask superseded_background_task;
