/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks for DLM lockspaces by reading configfs, where dlm_controld lists the members of each lockspace. */
#include "modules/members/lockspaces.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/members/files.h"

#define DIR_SPACES "/sys/kernel/config/dlm/cluster/spaces"
#define DIR_ADDRESSES "/sys/kernel/config/dlm/cluster/comms"

int job_lockspaces_check_left(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList spaces = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const Member *m;

        TRY(job_member_list(j, DIR_SPACES, &spaces, err));
        m = membership_find(c->members, node);
        if (spaces.n > 0 && !m && !str_eq(node, c->node))
                return error_set(err, -EBUSY,
                                 MSG(CANNOT_TELL_WHETHER_NODE_DLM,
                                     "can't tell whether node '%s' is in a DLM lockspace, because "
                                     "Corosync has no member of that name: run pvecm reload"),
                                 node);
        for (size_t i = 0; i < spaces.n; i++) {
                AUTO(freep) char *entry = NULL;

                entry = xasprintf(DIR_SPACES "/%s/nodes/%u", spaces.items[i], m ? m->id : 0);
                if (str_eq(node, c->node) || member_file_exists(c, entry))
                        return error_set(err, -EBUSY,
                                         MSG(NODE_DLM_LOCKSPACE,
                                             "node '%s' is in the DLM lockspace '%s', which needs Corosync: "
                                             "stop its locks there first (for LVM: vgchange --lock-stop)"),
                                         node, spaces.items[i]);
        }
        return 0;
}

int job_lockspaces_check_stopped(Job *j, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

        TRY(job_member_list(j, DIR_ADDRESSES, &nodes, err));
        if (nodes.n > 0)
                return error_set(err, -EBUSY,
                                 MSG(DLM_USES_LINK_LOWEST_NUMBER,
                                     "DLM uses the link with the lowest number, and can't change its addresses: stop "
                                     "it on all nodes first (vgchange --lock-stop; systemctl stop lvmlockd dlm)"));
        return 0;
}
