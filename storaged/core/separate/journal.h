/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The journal of a separation is priv/storaged/separate/NODE.json. The node has a copy in separate.json of its state
 * directory, because it loses the cluster file system on the way.
 *
 *   "version": 1, "node", "storage", "type"?, "wwid"?, "properties": what `prepare` was given, without secrets
 *   "phase", "state", "error"?, "runner", "upid": the last command
 *   "steps": {NAME: {"state", "time", "found"?}} for each step that has begun and was not undone
 *   "volumes", "storages", "proof", "log", "notes"
 */
#include "core/separate/step.h"

#define SEPARATE_COMMIT_STEP "leave" /* once it has begun, there is no way back */

/* -ENOENT: there is none. */
int journal_load(Job *j, const char *node, Separation *ret, struct storaged_error *err);
int journal_list(Job *j, StrList *ret, struct storaged_error *err);
int journal_remove(Job *j, const char *node, struct storaged_error *err);
int journal_load_copy(const Core *c, Separation *ret, struct storaged_error *err);
/* NULL removes it. */
int journal_store_copy(Job *j, json_object *journal, struct storaged_error *err);

/* Takes a reference of its own. -EBADMSG: it is not a journal. */
int separation_init(Separation *s, json_object *journal, struct storaged_error *err);
void separation_deinit(Separation *s);
/* "running", "failed", "done"; NULL: the step has not begun. */
const char *separation_get_state(const Separation *s, const char *step);
/* The step's result is outdated, so its command is the next one. It can still be undone. */
void separation_repeat(const Separation *s, const char *step);
bool separation_is_committed(const Separation *s);
bool separation_is_done(const Separation *s);
/* A line for the task and the journal. */
void separation_log(const Job *j, Separation *s, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Sets `found`, and returns 0. */
int separation_found(Separation *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
