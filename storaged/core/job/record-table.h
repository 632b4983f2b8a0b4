/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Macros for defining kinds of records (state files) in the record-kinds.c of the core and of each module. By default,
 * a record is stored in the cluster directory as JSON, and is never restored from a backup. A new kind needs a page in
 * docs/dev/decisions. The build then adds the kind to docs/dev/records.md.
 */
#include "core/job/work.h"

#define OURS "priv/storaged/"
#define ABOUT(release, text) .since = (release), .about = (text)
#define WORK(name, fn, order) .work = (name), .describe = (fn), .work_order = (order)
#define SETTLED(who, text) .settlement = { SETTLED_##who, (text) }
#define FATE(on_leave, on_join) .leave = LEAVE_##on_leave, .join = JOIN_##on_join
#define KEYS(...) ((const char *const[]) { __VA_ARGS__, NULL })

static inline bool has_object(json_object *o, const char *key)
{
        return json_object_is_type(json_get(o, key), json_type_object);
}
