/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A mark says that a volume is part of a move, or was left behind by one. It is kept like the volume's lease, so all
 * nodes that can reach the volume see it, and it keeps them from using a copy that is not the live one.
 *
 * {"volume", "state", "from", "to"?, "node", "id", "since", "identity"?, "copy_identity"?}. States: "moving" (the
 * source, still live), "incomplete" (the target), "switching" (the source, which may be outdated), "moved" (the source,
 * outdated).
 */
#include "core/volume/lease.h"
#include "wire/json.h"

enum mark_purpose { MARK_TO_USE, MARK_TO_TAKE_OVER, MARK_TO_CHANGE };

int mark_directory(const Paths *p, bool is_local, char **ret);
int mark_path(const Paths *p, const char *volid, bool is_local, char **ret);
/* *ret is untouched if there is none. */
int mark_load(const char *path, json_object **ret, struct storaged_error *err);
/* -EBUSY if the mark, which may be NULL, forbids this on node `here`. */
int mark_check(json_object *mark, const Lease *l, const char *here, enum mark_purpose purpose,
               struct storaged_error *err);
