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
/* Switches the node off. Returns 0 only if the fence agent has done so, and has then reported the node as off. */
int job_power_off(Job *j, const char *node, struct storaged_error *err);
int job_power_on(Job *j, const char *node, struct storaged_error *err);

/* Describes the node's fence device for /cluster/ha/fence-devices, or all devices if `node` is NULL. */
int job_power_describe(Job *j, const char *node, json_object **ret, struct storaged_error *err);
int job_power_edit(Job *j, const DeviceEdit *edit, struct storaged_error *err);
/* Tests the fence device of `node` by querying its power status from the local node. Does not switch the power. */
int job_power_test(Job *j, const char *node, json_object **ret, struct storaged_error *err);

/* Checks the devices of the other nodes hourly, and after a change. */
extern const BackgroundTask power_background_task;
/* Reports the fence devices that have failed their last check. */
void problems_of_fence_devices(Problems *list);
