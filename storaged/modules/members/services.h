/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Starts and stops this node's cluster services: with <root>/etc/storaged/service-control if that program exists, else
 * with systemctl. With --root, systemctl is never used, because the machine's services belong to another installation.
 */
#include "core/job/job.h"

#define SERVICE_COROSYNC "corosync"
#define SERVICE_CLUSTERFS "clusterfs"
#define SERVICE_QDEVICE "corosync-qdevice"

/* -EOPNOTSUPP if Corosync and its files belong to Proxmox VE. */
int services_check_not_pve(const Core *c, struct storaged_error *err);
/* -EOPNOTSUPP if storaged can't control the services here, or must leave them to Proxmox VE. */
int services_check(const Core *c, struct storaged_error *err);
/* Whether Proxmox VE manages Corosync and the cluster file system. */
bool services_belong_to_pve(const Core *c);
/*
 * verb: start, stop, enable, disable, mask or unmask. All are idempotent and return when they are done. Starting
 * clusterfs also starts Corosync, unless that is masked.
 */
int job_service(Job *j, const char *verb, const char *service, struct storaged_error *err);
/*
 * Controls the unit of an HA guest. `verb` is start, stop, kill or show; or reboot, with the unit "system". The caller
 * frees *ret_output, unless that is NULL; for show it has lines KEY=VALUE.
 */
int job_unit(Job *j, const char *verb, const char *unit, unsigned timeout_s, char **ret_output,
             struct storaged_error *err);
