/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs `qm disk move` of Proxmox VE so that it outlives storaged. `args` has "log": the file for its output. */
#include <storaged/error.h>

#include "wire/json.h"

/* Starts the command args["argv"] in the background. */
int qm_start(const char *root, json_object *args, struct storaged_error *err);
/* Returns {"running", "last"?: the last line of qm's output}. */
int qm_get_status(json_object *args, json_object **ret, struct storaged_error *err);
