/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads this node's NVMe host name (NQN), and uses it for short discovery and test connections. */
#include "nvme/tcp.h"

#define HOST_NQN_FILE "/etc/nvme/hostnqn"
#define HOST_ID_FILE "/etc/nvme/hostid"

int probe_get_host_nqn(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
int probe_get_host_id(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
int probe_discover(const Target *t, const Portal *p, Offers *ret, STORAGED_ERR);
/* Tests a connection to the subsystem. Returns 1 if the target then asks for authentication, and 0 if not. */
int probe_login(const Target *t, const Offer *o, STORAGED_ERR);
