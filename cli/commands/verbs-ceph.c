/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ceph clusters: health, pools, file systems, RBD images. */
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

static const Param scan_cephfs_params[] = {
        { .name = "monhost", .text = "Monitors of the cluster; default: this node's ceph.conf." },
        { .name = "username", .text = "Ceph user, without `client.`; default admin." },
        { .name = "keyring", .text = "File with the key of that user, on the node." },
        P_END,
};

static const Param human_params[] = { P_HUMAN, P_END };

static const Param ceph_pool_set_params[] = { { .name = "quota-bytes", .type = PARAM_BYTES }, P_END };

static const Param rbd_flatten_params[] = {
        { .name = "storage", .complete = "storage", .text = "Storage id." },
        { .name = "volume", .text = "Name of the volume, without the storage." },
        P_END,
};

static const Verb ceph_verbs[] = {
        { .name = "scan cephfs",
          .text = "List file systems of a Ceph cluster.",
          .params = scan_cephfs_params,
          .method = "GET",
          .path = NODE "/scan/cephfs",
          .show = show_scan,
          .empty = "Nothing was found." },
        { .name = "ceph health",
          .text = "Explain health warnings, and what to do.",
          .omits = "affects",
          .method = "GET",
          .path = NODE "/ceph/health",
          .show = show_ceph_health,
          .group_text = "Check and repair a Ceph cluster, manage its pools" },
        { .name = "ceph status",
          .text = "Show the state that the Ceph cluster reports.",
          .method = "GET",
          .path = NODE "/ceph/status",
          .show = show_object },
        { .name = "ceph repair",
          .text = "Repair the causes of health warnings. Does only what is safe.",
          .arguments = "[name]",
          .method = "POST",
          .path = NODE "/ceph/repair",
          .run = run_task },
        { .name = "ceph pool list",
          .text = "List pools.",
          .params = human_params,
          .method = "GET",
          .path = NODE "/ceph/pool",
          .show = show_ceph_pools,
          .empty = "The Ceph cluster has no pools." },
        { .name = "ceph pool show",
          .text = "Show the settings of a pool.",
          .arguments = "pool",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/ceph/pool/{pool}/status",
          .show = show_object },
        { .name = "ceph pool add",
          .text = "Create a pool that is ready for use. If any step fails, all steps are undone.",
          .arguments = "name",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/ceph/pool",
          .run = run_task },
        { .name = "ceph pool set",
          .text = "Change a pool.",
          .arguments = "pool",
          .params = ceph_pool_set_params,
          .method = "PUT",
          .path = NODE "/ceph/pool/{pool}" },
        { .name = "ceph pool remove",
          .text = "Remove a pool. Refused while a storage, an image or another application uses it.",
          .arguments = "pool",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = NODE "/ceph/pool/{pool}",
          .run = run_task },
        { .name = "rbd flatten",
          .text = "Detach a linked clone from its template. Copies all data that they share.",
          .arguments = "storage volume",
          .params = rbd_flatten_params,
          .method = "POST",
          .path = NODE "/actions/rbd/flatten",
          .run = run_task,
          .group_text = "Detach a linked clone from its template" },
        { 0 },
};

const CommandTable ceph_commands[] = { { PROGRAM_PVESM, ceph_verbs }, { 0 } };
