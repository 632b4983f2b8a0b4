/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's NVMe controllers and their namespaces. */
#include "common-san/target.h"

int controller_list(const Target *t, Sessions *ret);
int controller_list_disks(const Target *t, const Session *s, Disks *ret);
int controller_try(const Target *t, const Offer *o, STORAGED_ERR);
int controller_create(const Target *t, const Offer *o, STORAGED_ERR);
int controller_delete(const Target *t, const Session *s, STORAGED_ERR);
void controller_update(const Target *t, const Session *any, const Offer *o);
int controller_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR);

/* The members of a Transport that the types nvme and nvmeof share. They also need nvme/probe.h. */
#define NVME_TRANSPORT_MEMBERS                                                                                \
        .port = NVME_PORT, .initiator_file = HOST_NQN_FILE, .id_file = HOST_ID_FILE, .compare_names = strcmp, \
        .get_initiator = probe_get_host_nqn, .get_id = probe_get_host_id, .list_sessions = controller_list,   \
        .list_disks = controller_list_disks, .discover = probe_discover, .try_login = controller_try,         \
        .login = controller_create, .logout = controller_delete, .update = controller_update
