/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ceph clusters: health, pools, file systems, RBD images. */
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

/* The Ceph cluster, and the user to log in as. */
#define P_CEPH                                                                                  \
        { .name = "storage",                                                                    \
          .complete = "storage",                                                                \
          .text = "Use the cluster of this storage; default: this node's ceph.conf." },         \
                { .name = "monhost", .text = "Monitors of the cluster." },                      \
                { .name = "username", .text = "Ceph user, without `client.`; default admin." }, \
                { .name = "keyring", .complete = "file", .text = "File with the key of that user, on the node." }

#define P_POOL { .name = "pool", .flags = POS, .text = "Name of the pool." }

#define P_APPLICATION(text_) \
        { .name = "application", .hint = "cephfs | rbd | rgw", .complete = "cephfs rbd rgw", .text = (text_) }

#define P_POOL_SIZES                                                                                              \
        { .name = "size", .type = PARAM_INTEGER, .text = "Number of copies of each object." },                    \
                { .name = "min_size", .type = PARAM_INTEGER, .text = "Number of copies that must be writable." }, \
                { .name = "pg_num", .type = PARAM_INTEGER, .text = "Number of placement groups." }

static const Param ceph_params[] = { P_CEPH, P_NODE_END };

static const Param pool_list_params[] = { P_CEPH, P_HUMAN, P_NODE_END };
static const Param pool_show_params[] = { P_POOL, P_CEPH, P_NODE_END };

static const Param ceph_repair_params[] = {
        { .name = "name", .flags = POS | PARAM_OPTIONAL, .text = "Only this pool." },
        P_CEPH,
        { .name = "check", .text = "Only the check with this code." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only show what would be done." },
        P_APPLICATION("Application of the pool, if it can't be detected."),
        P_NODE_END,
};

static const Param pool_create_params[] = {
        { .name = "name", .flags = POS, .text = "Name of the new pool." },
        P_CEPH,
        P_APPLICATION("Application of the pool; default rbd."),
        P_POOL_SIZES,
        { .name = "erasure-coding",
          .hint = "k=N,m=N[,failure-domain=TYPE]",
          .text = "Keep the data in an erasure coded pool, NAME-data." },
        { .name = "add_storages", .type = PARAM_BOOLEAN, .text = "Also define a storage with the name of the pool." },
        { .name = "add-storage", .text = "Also define a storage with this id." },
        { .name = "content", .type = PARAM_LIST, .complete = "images rootdir", .text = "What that storage can hold." },
        { .name = "client", .text = "Also create this Ceph user for the pool." },
        P_NODE_END,
};

static const Param pool_set_params[] = {
        P_POOL,
        P_CEPH,
        P_POOL_SIZES,
        { .name = "quota-bytes", .type = PARAM_BYTES, .text = "Maximum size in bytes, or as 1.5T; 0: no limit." },
        { .name = "quota-objects", .type = PARAM_INTEGER, .text = "Maximum number of objects; 0: no limit." },
        P_APPLICATION("Application, if the pool has none yet."),
        P_NODE_END,
};

static const Param pool_destroy_params[] = {
        P_POOL,
        P_CEPH,
        { .name = "client", .text = "Also remove this Ceph user." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only show whether it can be removed." },
        P_NODE_END,
};

static const Param flatten_params[] = {
        P_STORAGE,
        { .name = "volume", .flags = POS, .text = "Name of the volume, without the storage." },
        P_NODE_END,
};

static const Param cephfs_params[] = {
        { .name = "monhost", .text = "Monitors of the cluster; default: this node's ceph.conf." },
        { .name = "username", .text = "Ceph user, without `client.`; default admin." },
        { .name = "keyring", .text = "File with the key of that user, on the node." },
        P_NODE_END,
};

const Verb ceph_verbs[] = {
        { .name = "scan cephfs",
          .text = "List file systems of a Ceph cluster.",
          .params = cephfs_params,
          .method = "GET",
          .path = NODE "/scan/cephfs",
          .show = show_scan,
          .empty = "Nothing was found." },
        { .name = "ceph health",
          .text = "Explain health warnings, and what to do.",
          .params = ceph_params,
          .method = "GET",
          .path = NODE "/ceph/health",
          .show = show_ceph_health },
        { .name = "ceph status",
          .text = "Show the state that the Ceph cluster reports.",
          .params = ceph_params,
          .method = "GET",
          .path = NODE "/ceph/status",
          .show = show_object },
        { .name = "ceph repair",
          .text = "Repair the causes of health warnings. Does only what is safe.",
          .params = ceph_repair_params,
          .method = "POST",
          .path = NODE "/ceph/repair",
          .run = run_task },
        { .name = "ceph pool list",
          .text = "List pools.",
          .params = pool_list_params,
          .method = "GET",
          .path = NODE "/ceph/pool",
          .show = show_ceph_pools,
          .empty = "The Ceph cluster has no pools." },
        { .name = "ceph pool show",
          .text = "Show the settings of a pool.",
          .params = pool_show_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/ceph/pool/{pool}/status",
          .show = show_object },
        { .name = "ceph pool add",
          .text = "Create a pool that is ready for use. If any step fails, all steps are undone.",
          .params = pool_create_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/ceph/pool",
          .run = run_task },
        { .name = "ceph pool set",
          .text = "Change a pool.",
          .params = pool_set_params,
          .method = "PUT",
          .path = NODE "/ceph/pool/{pool}" },
        { .name = "ceph pool remove",
          .text = "Remove a pool. Refused while a storage, an image or another application uses it.",
          .params = pool_destroy_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = NODE "/ceph/pool/{pool}",
          .run = run_task },
        { .name = "rbd flatten",
          .text = "Detach a linked clone from its template. Copies all data that they share.",
          .params = flatten_params,
          .method = "POST",
          .path = NODE "/actions/rbd/flatten",
          .run = run_task },
        { 0 },
};
