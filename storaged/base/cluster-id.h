/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The two files in the cluster directory that say which cluster this is, and which nodes were removed from it. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLUSTER_ID_DIR "priv/storaged"
#define CLUSTER_ID_NAME "cluster.id"
#define CLUSTER_ID_FILE CLUSTER_ID_DIR "/" CLUSTER_ID_NAME   /* "v1 ID proposed" or "v1 ID confirmed" */
#define CLUSTER_REMOVED_FILE CLUSTER_ID_DIR "/removed-nodes" /* lines "NODEID TOKEN NAME", the oldest first */
#define CLUSTER_ID_LEN 32u
#define CLUSTER_ID_LINE_MAX 64u
#define CLUSTER_REMOVED_MAX 64u

typedef struct ClusterId {
        char text[CLUSTER_ID_LEN + 1]; /* hexadecimal; empty if the cluster has no identity */
        bool is_confirmed;             /* all members have stored the identity */
} ClusterId;

/*
 * Records that a node was removed from the cluster. The random token lets the node id be reused. A node whose copy of
 * the clusterfs tree contains the token got that copy after the removal, so it is not mistaken for the removed node.
 */
typedef struct Removal {
        uint32_t nodeid, token;
} Removal;

typedef struct Removals {
        Removal items[CLUSTER_REMOVED_MAX];
        size_t n;
} Removals;

/* Creates a new, unconfirmed identity. */
int cluster_id_make(ClusterId *ret);
/* Parses the identity file. An invalid text gives an empty id. */
ClusterId cluster_id_parse(const void *text, size_t len);
/* Formats the line of the identity file, and returns its length. */
size_t cluster_id_format(const ClusterId *id, char ret[static CLUSTER_ID_LINE_MAX]);

/* Parses the list of removed nodes. Keeps the newest CLUSTER_REMOVED_MAX entries, and skips invalid lines. */
void removals_parse(const void *text, size_t len, Removals *ret);
bool removals_has(const Removals *list, Removal r);
