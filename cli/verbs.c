/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * All commands: first those of Proxmox VE, with its names and order of arguments, then ours. The daemon checks the
 * values; a row only says which arguments there are and how they are sent.
 */
#include "cli/verbs.h"

const Param no_params[] = { P_END };
const Param node_params[] = { P_NODE_END };
const Param volume_params[] = { P_VOLUME, P_NODE_END };

const Verb *const verb_tables[] = { pve_verbs,    volume_verbs, move_verbs,    drain_verbs,   upload_verbs,
                                    manage_verbs, san_verbs,    ceph_verbs,    cluster_verbs, separate_verbs,
                                    member_verbs, fence_verbs,  monitor_verbs, cert_verbs,    access_verbs,
                                    login_verbs,  guest_verbs,  work_verbs,    NULL };
