/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Writes the state of high availability as JSON. modules/ha/ha.answers describes the members. */
#include "modules/ha/manager/view.h"

/* Appends the rows of Proxmox VE's status/current. Returns 0 or -ENOMEM. */
int ha_status_write(const Core *c, const HaView *v, StrBuf *b);
/* Appends the answer of Proxmox VE's status/manager_status. */
void ha_manager_status_write(const Core *c, const HaView *v, StrBuf *b);
/* Adds `hastate` to the nodes among the rows of /cluster/resources, unless the records can't be read. */
int job_ha_add_node_states(Job *j, json_object *rows, struct storaged_error *err);
