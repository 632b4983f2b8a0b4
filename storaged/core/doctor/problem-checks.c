/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks that make up the list of problems. */
#include "core/doctor/problem-checks.h"

#include "core/fencing/fence-status.h"
#include "core/fencing/power.h"
#include "core/guest/follow.h"
#include "core/guest/incidents.h"
#include "core/guest/libvirtd.h"
#include "core/guest/resume.h"
#include "core/guest/unsaved.h"
#include "core/ha/failover/problems.h"
#include "core/monitor/delivery.h"
#include "core/monitor/problems.h"
#include "core/pve/plugin-watch.h"
#include "core/pve/settings.h"
#include "core/thin/thin.h"

const ProblemCheck problem_checks[] = {
        { "fencing", problems_of_fences },
        { "fence devices", problems_of_fence_devices },
        { "high availability", problems_of_ha },
        { "quorum", problems_of_members },
        { "version", problems_of_releases },
        { "cluster directory", problems_of_cluster_directory },
        { "certificate", problems_of_certificates },
        { "workers", problems_of_workers },
        { "Proxmox VE", problems_of_pve_plugin },
        { "Proxmox VE", problems_of_pve_settings },
        { "storages", problems_of_storages },
        { "thin disks", problems_of_thin_disks },
        { "drains", problems_of_drains },
        { "paths", problems_of_luns },
        { "libvirt", problems_of_libvirtd },
        { "definitions", problems_of_unsaved },
        { "guests", follow_report_conflicts },
        { "guests", incidents_report },
        { "paused guests", problems_of_paused_guests },
        { "notifications", problems_of_targets },
        { 0 },
};
