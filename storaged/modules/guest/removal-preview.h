/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The dry run of removing a storage: what would stay on it, and which guests would lose it. */
#include "core/core.h"

/*
 * Previews the removal, and fails as the removal would. Replies {"volumes", "size", "contents": {CONTENT: count},
 * "guests": [guest with "volumes"], "unknown": [{"node", "reason"}]}.
 */
void removal_preview_query(Core *c, const char *storage, reply_fn fn, void *userdata);
/* Replies with only the preview's "guests". Accesses neither the storage, which need not exist, nor another node. */
void removal_preview_query_guests(Core *c, const char *storage, reply_fn fn, void *userdata);
