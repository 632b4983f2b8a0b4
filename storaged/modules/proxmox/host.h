/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds out whether a node runs Proxmox VE, and whether Proxmox VE has loaded storaged's plugin (the package
 * storaged-pve).
 */
#include "base/message.h"
#include "core/config/config.h"
#include "core/job/job.h"

#define PVE_INSTALL_ADVICE MSG(INSTALL_PACKAGE_STORAGED_PVE, "install the package storaged-pve on every node")
#define PVE_REPAIR_ADVICE PUBLIC_MSG(DO_INSTALL_PVE_PACKAGE, "install or reinstall the package storaged-pve")
#define PVE_UPGRADE_ADVICE "upgrade the package storaged-pve"

#define PVE_9_FIRST_API 12 /* the version of the storage API that came with Proxmox VE 9 */

bool pve_has_package(const Core *c);

/*
 * Reports the state of Proxmox VE and of storaged's plugin on this node. *ret is a new reference to {"pve",
 * "installed"}. If the plugin is installed, the object also has the output of the program pve-check.
 */
int job_pve_probe(Job *j, json_object **ret, struct storaged_error *err);

/*
 * Fails unless storaged's plugin for Proxmox VE serves storages of that type on all nodes. The error says which node
 * lacks the plugin and what to do, but not why the plugin is needed. Offline nodes are appended to `offline`. If
 * `offline` is NULL, an offline node is an error too.
 */
int job_pve_require(Job *j, const char *type, StrList *offline, struct storaged_error *err);
/*
 * Requires the plugin on all nodes, like job_pve_require(), for a new volume group with a lock manager. The error also
 * says why the plugin is needed. Does nothing without Proxmox VE.
 */
int job_pve_require_for_locks(Job *j, const char *vg, const char *locking, struct storaged_error *err);

/*
 * Fails if `state`, a node's result of job_pve_probe(), shows that the plugin does not serve the storage type. A NULL
 * `type` means any type. Does no I/O.
 */
int pve_judge(json_object *state, const char *node, const char *type, struct storaged_error *err);
