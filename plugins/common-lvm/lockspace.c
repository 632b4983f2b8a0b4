/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that joins a lockspace before it has found the others, as in the first seconds after boot, founds a second
 * group of that name. dlm_controld can't merge the two: the node waits for start messages until it is rebooted.
 * libdlmcontrol only prints the quorum, so we ask Corosync.
 */
#include "common-lvm/lockspace.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include <corosync/quorum.h>

bool lockspace_lacks_quorum(const char *vg)
{
        char path[PATH_MAX];
        quorum_handle_t handle;
        uint32_t type;
        int is_quorate = 0;

        (void) snprintf(path, sizeof(path), "/sys/kernel/dlm/lvm_%s", vg);
        if (access(path, F_OK) == 0)
                return false;
        if (quorum_initialize(&handle, NULL, &type) != CS_OK)
                return false; /* without Corosync there is no dlm_controld either, which LVM reports */
        (void) quorum_getquorate(handle, &is_quorate);
        (void) quorum_finalize(handle);
        return !is_quorate;
}
