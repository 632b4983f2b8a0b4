/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* LUN × node: who sees a LUN, over how many paths, and where the nodes disagree. */
#include "base/str.h"
#include "core/core.h"
#include "core/nodes/everywhere.h"

/*
 * reply->data: {"nodes": [{"node", "online", "error"?, "doubt"?, "no_multipathd"?}], "luns": [{"wwid", "size", "state",
 * "findings": [text], …, "nodes": {NODE: LUN}}]}. doubt: why the node's answer does not prove that it does not use a
 * LUN. wwid NULL: all LUNs. flags: enum luns_flags, on every node.
 */
void luns_cluster_query(Core *c, const char *wwid, unsigned flags, reply_fn fn, void *userdata);
/* The same for jobs; *ret is a new reference. */
int job_luns(Job *j, const char *wwid, unsigned flags, json_object **ret, struct storaged_error *err);
/* Makes that answer from the nodes' inventories. Pure; new reference, NULL: out of memory. */
json_object *luns_merge(const NodeAnswer *answers, size_t n, const char *wwid);
/* Appends the members that are offline and fenced. They read all LUNs anew at the boot that unfencing requires. */
int job_list_absent(Job *j, StrList *ret, struct storaged_error *err);
/* Removes such nodes from an answer of job_luns(). */
void luns_drop_nodes(json_object *matrix, const StrList *names);
/* Has all nodes read the content of their LUNs again. The kernel reports a write only on the node that has made it. */
void job_luns_reread(Job *j);

/* --- lun-merge.c */

/* NULL: all, and as they are. */
typedef struct LunFilter {
        const char *wwid, *transport;
        void (*trim)(json_object *row);
        const StrList *detached; /* the nodes that a separation has cut off, and that need not share the others' LUNs */
        const StrList *tested;   /* the WWIDs of the LUNs that an array test uses */
} LunFilter;

/* Writes the two members of luns_merge(), with little memory. An inventory may also be a string with its JSON text. */
int luns_merge_text(const NodeAnswer *answers, size_t n, const LunFilter *f, StrBuf *to, struct storaged_error *err);

/* --- lun-overview.c */

/*
 * Writes the answer of luns_cluster_query() for all LUNs of a transport, or of any. is_summary: with a summary for each
 * LUN and node (lun-summary.h), and "removals": [{"wwid", "step"}].
 */
int job_list_luns(Job *j, unsigned flags, const char *transport, bool is_summary, StrBuf *to,
                  struct storaged_error *err);
/* *ret: [{"node", "online", "error"?, "ports", "links"}] */
int job_list_ports(Job *j, unsigned flags, json_object **ret, struct storaged_error *err);
