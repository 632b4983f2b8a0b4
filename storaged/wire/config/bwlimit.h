/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The value of bwlimit in storage.cfg and datacenter.cfg: "default=10240,move=512.5", in KiB/s. Pure; fuzzed. */
#include <stdbool.h>
#include <stdint.h>

/*
 * Finds the limit for an operation, or else the default, in bytes a second; 0 means unlimited. Returns -ENOENT if the
 * text is NULL or has neither, and -EINVAL if it is malformed.
 */
int bwlimit_find(const char *text, const char *operation, uint64_t *ret);
/* Returns true if each comma-separated part of the text is OPERATION=RATE, with an operation that Proxmox VE knows. */
bool bwlimit_is_valid(const char *text);
