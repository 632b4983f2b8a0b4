/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of this node's membership, and of what former members have left behind. */
#include "cluster/membership.h"
#include "core/doctor/doctor.h"
#include "core/fencing/cutoff.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"

void check_quorum_rules(Doctor *d)
{
        const char *option = membership_get_split_option(d->core->members);

        if (option)
                doctor_row(d, "info", "QUORUM_ON_BOTH_SIDES", option,
                           "add a quorum device or a node, and remove that option",
                           "with %s both sides of a split can have quorum: a lost node must be fenced by hand before "
                           "its volumes can be taken over",
                           option);
}

void check_node_name(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (node_check_name(d->core, &why) < 0)
                doctor_row(d, "error", "NODE_NAME_DIFFERS", d->core->node,
                           "correct the name; until then, this node can't activate or change shared volumes", "%s",
                           why.text);
}

static int load_fenced(Core *c, void *ret, struct storaged_error *err)
{
        return fenced_load(&c->paths, ret, err);
}

/* The check of fencing reports a record that can't be read. */
void check_reservations(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *fenced = NULL;

        if (job_aside(d->job, load_fenced, &fenced, &why) < 0 || !membership_is_settled(d->core->members))
                return;
        json_object_object_foreach (fenced, node, entry) {
                AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
                AUTO(freep) char *action = NULL;

                if (!entry || membership_find(d->core->members, node) ||
                    cutoff_list_reserved(d->core, fenced, node, &storages) < 0 ||
                    str_printf(&action, "unmap them from that node on the array, then run pvesm separate release %s",
                               node) < 0)
                        continue;
                for (size_t i = 0; i < storages.n; i++)
                        doctor_row(
                                d, "warning", "LUNS_RESERVED", storages.items[i], action,
                                "the LUNs of storage '%s' are still reserved against the separated node '%s': writes "
                                "can fail when a path returns",
                                storages.items[i], node);
        }
}
