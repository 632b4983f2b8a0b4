/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Switches a node off and on with the agent of its fence device. The functions fail with -ENOENT if the node has no
 * device.
 */
#include "core/job/background-task.h"
#include "core/problem/problem.h"
#include "modules/fencing/device.h"

/* Appends the nodes that have a valid device. */
int job_power_list_nodes(Job *j, StrList *ret, struct storaged_error *err);
/* 0 only if the agent has switched the node off, and then reported it as off. */
int job_power_off(Job *j, const char *node, struct storaged_error *err);
int job_power_on(Job *j, const char *node, struct storaged_error *err);

/* The answers of /cluster/ha/fence-devices. `node` NULL: the list of all. */
int job_power_describe(Job *j, const char *node, json_object **ret, struct storaged_error *err);
int job_power_edit(Job *j, const DeviceEdit *edit, struct storaged_error *err);
/* Asks the device from this node, and switches nothing. */
int job_power_test(Job *j, const char *node, json_object **ret, struct storaged_error *err);

/* Checks the devices of the other nodes hourly, and after a change. */
extern const BackgroundTask power_background_task;
/* Reports the fence devices that have failed their last check. */
void problems_of_fence_devices(Problems *list);
