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
        char text[CLUSTER_ID_LEN + 1]; /* hexadecimal; "": there is none */
        bool is_confirmed;             /* all members have stored it */
} ClusterId;

/* The token is random. A tree that has it is newer than the removal, so the node id can be used again. */
typedef struct Removal {
        uint32_t nodeid, token;
} Removal;

typedef struct Removals {
        Removal items[CLUSTER_REMOVED_MAX];
        size_t n;
} Removals;

/* A new one, not confirmed. */
int cluster_id_make(ClusterId *ret);
/* An invalid text gives an empty id. */
ClusterId cluster_id_parse(const void *text, size_t len);
/* Returns the length. */
size_t cluster_id_format(const ClusterId *id, char ret[static CLUSTER_ID_LINE_MAX]);

/* Keeps the newest ones, and skips invalid lines. */
void removals_parse(const void *text, size_t len, Removals *ret);
bool removals_has(const Removals *list, Removal r);
