/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The iSCSI transport. The zfs plugin also links this file, and all others in this directory except iscsi.c. */
#include "common-san/store.h"
#include "iscsi/login.h"
#include "iscsi/probe.h"
#include "iscsi/session.h"
#include "iscsi/settings.h"

/*
 * Returns true if Proxmox VE creates the storage's sessions. That is never the case with CHAP or `portals`, which
 * Proxmox VE does not support, nor for the type zfs.
 */
static bool is_left_to_pve(const Target *t)
{
        bool has_chap = target_get(t, "username") || target_get(t, "discovery-username");

        if (t->lun_owner || has_chap || target_get(t, "portals"))
                return false;
        return target_has_pve_module(t, PVE_MULTIPATH_MODULE);
}

const Transport san_transport = {
        .type = "iscsi",
        .port = ISCSI_PORT,
        .initiator_file = INITIATOR_FILE,
        .is_left_to_pve = is_left_to_pve,
        .compare_names = strcasecmp,
        .get_initiator = settings_get_initiator,
        .list_sessions = session_list,
        .list_disks = session_list_disks,
        .discover = probe_discover,
        .try_login = probe_login,
        .login = login_begin,
        .logout = login_end,
        .is_outdated = session_is_outdated,
        .update = login_update,
        .forget = login_forget,
};
