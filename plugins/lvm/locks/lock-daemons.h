/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What dlm_controld and sanlock tell only through their tools. */
#include <json-c/json.h>
#include <storaged/plugin.h>

/* The ids of the nodes for whose fencing DLM waits. A new array; NULL: out of memory. */
json_object *dlm_list_awaited(const struct storaged_host *host);
/* The same from the output of `dlm_tool status`. */
json_object *dlm_parse_awaited(const char *status);
/* Whether sanlock has a lockspace of LVM, and runs without the watchdog. */
bool sanlock_lacks_watchdog(const struct storaged_host *host);
