/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A backup of a running libvirt guest: its definition, and its disks at one instant as qcow2 files. */
#include "core/job/job.h"
#include "wire/guest.h"

int job_guest_export(Job *j, const Guest *g, const char *directory, struct storaged_error *err);
