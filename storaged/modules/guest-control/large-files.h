/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Makes QEMU cache whole L2 tables of the qcow2 files that are too large for its default cache. Otherwise a guest can
 * lose flushed writes if somebody resumes it after a full disk (decision 0076). The module thin does this for devices.
 */
#include "modules/guest/inventory.h"

/* Tunes the new or changed disks of this node's running guests. A failure is only logged. */
void job_large_files_tune(Job *j, const Inventory *guests);
