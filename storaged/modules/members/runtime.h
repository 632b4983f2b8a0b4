/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Queries this node's running Corosync. Its command-line tools are used instead of its libraries, because a tool can be
 * killed if Corosync hangs.
 */
#include "core/job/job.h"

#define RUNTIME_TIMEOUT_S 20

/* The keys of a map ("icmap" or "stats") that begin with `prefix`, as {KEY: TEXT}. New reference. */
int job_runtime_read(Job *j, const char *map, const char *prefix, json_object **ret, struct storaged_error *err);
/* Returns the value of the key with the formatted name, borrowed, or NULL. */
const char *runtime_get(json_object *keys, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Repeats `check` until it succeeds. After `timeout_s` its last error is returned. */
int job_retry(Job *j, unsigned timeout_s, job_part check, void *data, struct storaged_error *err);
/* A check for job_retry(): there is quorum, and the cluster file system is in sync and writable. */
int runtime_check_writable(Job *j, void *unused, struct storaged_error *err);
