/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks that make up the list of problems. */
#include "modules/health/doctor/problem-checks.h"

#include "modules/fencing/fence-status.h"
#include "modules/fencing/power.h"
#include "modules/guest/domain/libvirtd.h"
#include "modules/guest/domain/unsaved.h"
#include "modules/guest/follow.h"
#include "modules/guest/incidents.h"
#include "modules/guest/resume.h"
#include "modules/ha/problems.h"
#include "modules/health/monitor/delivery.h"
#include "modules/health/monitor/problems.h"
#include "modules/proxmox/plugin-watch.h"
#include "modules/proxmox/settings.h"
#include "modules/thin/thin.h"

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
