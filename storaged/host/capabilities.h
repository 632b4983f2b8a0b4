/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Limits a worker to the Linux capabilities that its plugin declares. They are named as in systemd's unit files. */
#include <stdint.h>

#include <json-c/json.h>
#include <storaged/error.h>

/*
 * The capabilities that a plugin's self-description declares, as "CAP_CHOWN CAP_FOWNER"; the caller frees *ret. NULL if
 * it declares no list, not even an empty one.
 */
int capabilities_of(json_object *description, char **ret);

/* Converts "CAP_CHOWN CAP_FOWNER" to a mask. -EINVAL: `err` names the unknown capability. */
int capabilities_parse(const char *words, uint64_t *ret, struct storaged_error *err);

/*
 * Drops all capabilities that are not in `mask`, for this process and every program that it runs. Does not add any that
 * the process lacks. Call it while there is only one thread.
 */
int capabilities_keep(uint64_t mask);
