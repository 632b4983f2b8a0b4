/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The quorum device: its section in corosync.conf, and corosync-qdevice on all nodes, which must be online. */
#include "core/job/job.h"

#define QDEVICE_STORE "/etc/corosync/qdevice/net/nssdb"

/* Adds `device` as the section quorum.device and starts the daemons, which have their certificates. Idempotent. */
int job_qdevice_enable(Job *j, json_object *device, struct storaged_error *err);
/* Stops the daemons, and removes the section quorum.device. The certificates stay. Idempotent. */
int job_qdevice_disable(Job *j, struct storaged_error *err);
/* On all nodes: makes the daemon "started" or "stopped", or checks that it is "installed" or "connected". */
int job_qdevice_control(Job *j, const char *state, struct storaged_error *err);
