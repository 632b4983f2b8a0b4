/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The dry run of removing a storage: what would stay on it, and which guests would lose it. */
#include "core/core.h"

/*
 * Reply: {"volumes", "size", "contents": {CONTENT: count}, "guests": [guest with "volumes"], "unknown": [{"node",
 * "reason"}]}. Fails as the removal would.
 */
void removal_preview_query(Core *c, const char *storage, reply_fn fn, void *userdata);
/* Only the array "guests". It touches neither the storage, which need not exist, nor another node. */
void removal_preview_query_guests(Core *c, const char *storage, reply_fn fn, void *userdata);
