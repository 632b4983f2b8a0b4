/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* storage.cfg as a file: read at once or without blocking the event loop, and written by jobs. */
#include "core/core.h"
#include "core/job/job.h"

/* If the text has changed, the new configuration is in force, and the hook config_changed was called. */
int config_reload(Core *c, struct storaged_error *err);
/* Reloads it if the file's time has changed. */
void config_freshen(Core *c);
/* -ETIMEDOUT: storage.cfg could not be read since the start, so no storages are known. */
int config_check_known(const Core *c, struct storaged_error *err);

/* err NULL: the configuration is up to date. */
typedef void (*config_read_fn)(void *userdata, const struct storaged_error *err);
/* Reloads it; fn is called once: before this returns on a plain directory, else from the event loop. */
void config_read_begin(Core *c, config_read_fn fn, void *userdata);
/* After a failure: tries again each second. */
void config_read_later(Core *c);

int job_read_config(Job *j, struct storaged_error *err);
/*
 * Replaces the file in one step, under the job's lock. -ESTALE: the lock was lost, nothing was written; -ETIMEDOUT: it
 * may be written or not.
 */
int job_write_config(Job *j, const char *text);
/* The daemon ends: answers a job that still waits for a write. */
void config_file_end(Core *c);
