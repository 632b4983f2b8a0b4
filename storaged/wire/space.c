/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/space.h"

void space_write(StrBuf *b, const struct storaged_space *space)
{
        if (space->allocated == 0)
                return;
        jsonw_key(b, "space");
        jsonw_object_begin(b);
        jsonw_add_uint(b, "promised", space->promised);
        jsonw_add_uint(b, "allocated", space->allocated);
        jsonw_add_uint(b, "used", space->used);
        jsonw_object_end(b);
}

struct storaged_space space_read(json_object *o)
{
        json_object *space = json_get(o, "space");

        return (struct storaged_space) { .promised = json_get_uint(space, "promised", 0),
                                         .allocated = json_get_uint(space, "allocated", 0),
                                         .used = json_get_uint(space, "used", 0) };
}
