/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of this node's membership, and of what former members have left behind. */
#include "core/doctor/doctor.h"
#include "core/nodes/nodes.h"

void check_node_name(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (node_check_name(d->core, &why) < 0)
                doctor_row(d, "error", "NODE_NAME_DIFFERS", d->core->node,
                           "correct the name; until then, this node can't activate or change shared volumes", "%s",
                           why.text);
}
