/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/* Watches how long multipath still queues on each LUN without paths, and has its guests paused before that ends. */
extern const BackgroundTask lun_outage_background_task;
