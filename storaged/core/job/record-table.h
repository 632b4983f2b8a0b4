/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shorthands for the record-kinds.c of the core and of each module. Unless its definition says otherwise, a kind is in
 * the cluster directory, is JSON, and is never restored. A new kind needs a decision page. `make records-docs` then
 * adds the kind to docs/internals/records.md. */
#include "core/job/work.h"

#define OURS "priv/storaged/"
#define ABOUT(release, text) .since = (release), .about = (text)
#define WORK(name, fn, order) .work = (name), .describe = (fn), .work_order = (order)
#define FATE(on_leave, on_join) .leave = LEAVE_##on_leave, .join = JOIN_##on_join
#define KEYS(...) ((const char *const[]) { __VA_ARGS__, NULL })

static inline bool has_object(json_object *o, const char *key)
{
        return json_object_is_type(json_get(o, key), json_type_object);
}
