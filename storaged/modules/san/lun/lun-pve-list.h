/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists this node's SAN LUNs in the format of Proxmox VE's GET /nodes/{node}/san/luns, for its clients and scripts. */
#include "core/job/job.h"

/* *ret is an array of rows. */
int job_list_luns_for_pve(Job *j, json_object **ret, struct storaged_error *err);
