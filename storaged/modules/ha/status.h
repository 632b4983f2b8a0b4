/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state of high availability for people and clients; modules/ha/ha.answers has the members. These append JSON. */
#include "modules/ha/view.h"

/* The rows of Proxmox VE's status/current. 0 or -ENOMEM. */
int ha_status_write(const Core *c, const HaView *v, StrBuf *b);
/* Its status/manager_status. */
void ha_manager_status_write(const Core *c, const HaView *v, StrBuf *b);
/* Adds `hastate` to the nodes among the rows of /cluster/resources, unless the records can't be read. */
int job_ha_add_node_states(Job *j, json_object *rows, struct storaged_error *err);
