/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The privileges that a move takes. Its plan asks, so they also hold for the moves of a drain. */
#include "core/move/parts.h"

#include "access/access.h"

int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err)
{
        return access_require_content(c, user ?: ROOT_USER, storage, json_get_string(name, "vtype"),
                                      (uint32_t) json_get_uint(name, "vmid", 0), err);
}
