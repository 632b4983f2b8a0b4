/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the state of dlm_controld and sanlock that is available only through their command-line tools. */
#include <json-c/json.h>
#include <storaged/plugin.h>

/* Returns a new array with the ids of the nodes for whose fencing DLM waits, or NULL if memory is short. */
json_object *dlm_list_awaited(const struct storaged_host *host);
/* Like dlm_list_awaited(), from the output of `dlm_tool status`. */
json_object *dlm_parse_awaited(const char *status);
/* Whether sanlock has a lockspace of LVM, and runs without the watchdog. */
bool sanlock_lacks_watchdog(const struct storaged_host *host);
