/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/* Writes the keyrings that storages on Proxmox VE's own Ceph lack, such as those that release 0.4.0 has added. */
extern const BackgroundTask ceph_keyrings_background_task;
