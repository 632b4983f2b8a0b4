/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a node from joining a DLM lockspace without quorum. A node that joins before it has found the other nodes, as
 * in the first seconds after boot, creates a second lockspace of the same name. dlm_controld can't merge the two, and
 * the node waits for start messages until it is rebooted. We ask Corosync for the quorum, because libdlmcontrol can
 * only print it.
 */
#include "common-lvm/lockspace.h"

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include <corosync/quorum.h>

#define UDEV_TRIES 150
#define UDEV_PAUSE_MSEC 100

static bool is_started(const char *vg)
{
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "/sys/kernel/dlm/lvm_%s", vg);
        return access(path, F_OK) == 0;
}

bool lockspace_lacks_quorum(const char *vg)
{
        quorum_handle_t handle;
        uint32_t type;
        int is_quorate = 0;

        if (is_started(vg))
                return false;
        if (quorum_initialize(&handle, NULL, &type) != CS_OK)
                /*
                 * Don't report a lack of quorum if Corosync is not running. dlm_controld can't be running either, and
                 * LVM reports that.
                 */
                return false;
        (void) quorum_getquorate(handle, &is_quorate);
        (void) quorum_finalize(handle);
        return !is_quorate;
}

/*
 * Waits for udev's queue to empty before a lockspace is started. libdlm gives udev only about 10 s to create the
 * lockspace's device. Then libdlm fails but leaves the lockspace in the kernel, and lvmlockd can't start it again. udev
 * is that slow just when the paths to a SAN have come back.
 */
void lockspace_wait_for_udev(const char *vg)
{
        for (int i = 0; i < UDEV_TRIES && !is_started(vg) && access("/run/udev/queue", F_OK) == 0; i++)
                (void) poll(NULL, 0, UDEV_PAUSE_MSEC);
}
