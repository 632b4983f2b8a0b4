/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The definition that a node still has of a guest that was recovered elsewhere. It lacks what has changed since, so the
 * node must not start it. One that was stored after the recovery is meant.
 */
#include "core/job/background-task.h"
#include "wire/guest.h"

/* On the node that has taken the guest from g->node, and starts it with `xml`; NULL: it does not start it. */
int job_superseded_note(Job *j, const Guest *g, const char *xml, struct storaged_error *err);
/* -ESTALE if this node's definition is such a one. */
int job_superseded_check(Job *j, const Guest *g, struct storaged_error *err);
/* Undefines them, and keeps a copy. */
extern const BackgroundTask superseded_background_task;
