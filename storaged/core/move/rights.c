/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The privileges that a move takes. Its plan asks, so they also hold for the moves of a drain. */
#include "core/move/parts.h"

#include "access/access.h"

int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err)
{
        return access_require_content(c, user ?: ROOT_USER, storage, json_get_string(name, "vtype"),
                                      (uint32_t) json_get_uint(name, "vmid", 0), err);
}

int move_require_guests(Core *c, const char *user, json_object *use, struct storaged_error *err)
{
        const char *id = json_get_string(use, "id");
        json_object *followers = json_get(use, "followers");
        int r = id ? access_require_guest(c, user ?: ROOT_USER, id, err) : 0;

        for (size_t i = 0; r >= 0 && i < json_count_rows(followers); i++)
                r = move_require_guests(c, user, json_get_row(followers, i), err);
        return r;
}
