/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* datacenter.cfg, the options of a Proxmox VE cluster: lines of "key: value". Pure; fuzzed. */
#include "wire/json.h"

/* The options as GET /cluster/options shows them. Other lines are ignored. */
int datacenter_parse(const char *text, size_t len, json_object **ret);
