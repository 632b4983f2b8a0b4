/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guests, as far as their disks are concerned. */
#include "api/request.h"
#include "api/route.h"
#include "core/guest/guest.h"

static void list_guests(Request *r)
{
        guests_list_here(r->core, request_on_reply, r);
}

const Route guest_routes[] = {
        { "GET", "/nodes/{node}/guests", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The guests of a node: their owners, states and disks.", .handler = list_guests },
        { 0 },
};
