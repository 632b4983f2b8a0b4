/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/*
 * Writes the missing keyrings of storages on Proxmox VE's own Ceph cluster. For example, storages that were added with
 * release 0.4.0 have no keyring.
 */
extern const BackgroundTask ceph_keyrings_background_task;
