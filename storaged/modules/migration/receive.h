/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The steps that the source of a migration asks of its target. */
#include "core/job/job.h"

/*
 * check    whether the guest fits. `args`: {"needs", "network"?, "cert"}
 * prepare  the same; then joins the tickets and starts the relay → {"address", "port", "cert"}
 * resume   the source's word that its copy has ended → {"taken": 1}, or {"refused": why}, which is final
 * end      the source has finished or given up
 */
extern const char *const receive_ops[]; /* ends with NULL */

/* Runs the step `op` on the target. `migration` is the source's journal as JSON text. `args` is JSON text or NULL. */
int job_receive_step(Job *j, const char *op, const char *migration, const char *args, json_object **ret,
                     struct storaged_error *err);
