/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Handles the definition that a node still has of a guest that was recovered elsewhere. That definition lacks all later
 * changes, so the node must not start it. A definition that was stored after the recovery is intended, and stays.
 */
#include "core/job/background-task.h"
#include "wire/guest.h"

/*
 * Takes the record of the guest from g->node, and notes the recovery in it. Fails if the record has changed since
 * `record` was read. `xml` is the definition with which the guest is started, or NULL if it stays stopped.
 */
int job_superseded_take(Job *j, const Guest *g, json_object *record, const char *xml, struct storaged_error *err);
/*
 * Returns 1 if the guest with this record, which may be NULL, was recovered from this node, and its definition here
 * dates from before. Otherwise returns 0.
 */
int job_superseded_applies(Job *j, const char *uuid, json_object *record, struct storaged_error *err);
/* Fails with -ESTALE, names the node that has recovered the guest, and has the definition removed. */
int job_superseded_refuse(Job *j, const char *uuid, json_object *record, struct storaged_error *err);
/* Undefines the local guests that were recovered on other nodes, and keeps a copy of each definition. */
extern const BackgroundTask superseded_background_task;
