/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The nodes of the cluster as the API shows them, and what is refused without quorum. */
#include "cluster/membership.h"
#include "core/core.h"

/* Results of node_locate(). */
enum {
        NODE_E_OTHER = 1, /* another member */
        NODE_E_GONE,      /* a member that has been absent for the time of --gone-after */
};

/* 0: `name` is this node, or "localhost"; NODE_E_OTHER; -EINVAL, -ENOENT with `err` at `param`. */
int node_locate(const Core *c, const char *param, const char *name, struct storaged_error *err);
/* -EROFS ("no quorum …") if `s` is shared between nodes, or is NULL: something that all nodes have in common. */
int node_check_quorum(const Core *c, const StorageConfig *s, struct storaged_error *err);
/* -EBUSY if corosync.conf has another name for this node. It must not take shared volumes then. */
int node_check_name(const Core *c, struct storaged_error *err);
/* 1: the member is known to use the name that it has in corosync.conf; 0: its records may have another one; -errno. */
int node_has_own_name(const Core *c, const Member *m);
/* For a name that is no member's: -EBUSY if a member may be using it all the same. */
int node_check_no_member(const Core *c, const char *name, struct storaged_error *err);

/*
 * Whether node `name` has been absent for long. That does not show that it has stopped: ask proof.h for that.
 * NODE_E_GONE: the majority has not seen it for c->gone_after_s. 0: this node can't know, because it is not in a
 * cluster with that node. -EBUSY, -EROFS with `err`: no.
 */
int node_check_gone(const Core *c, const char *name, struct storaged_error *err);

/* The replies of GET /nodes and GET /cluster/status; new references; NULL: out of memory. */
json_object *nodes_to_json(const Core *c);
json_object *nodes_to_status_json(const Core *c);
