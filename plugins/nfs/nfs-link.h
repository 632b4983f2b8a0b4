/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The connection to an export with libnfs, which needs no mount. It is made when it is first needed. After an error it
 * is closed, and the next call makes a new one, so that a server that has recovered is used again.
 */
#include <stdint.h>

#include <nfsc/libnfs.h>

#include "common-tree/tree.h"
#include "nfs/nfs-server.h"

typedef struct Link {
        Server *server;          /* borrowed */
        const char *export_path; /* borrowed */
        struct nfs_context *nfs; /* NULL: not connected */
        uint32_t uid, gid;       /* to connect as; 0: those of this process */
        uint32_t version;        /* of the current connection, or of the last one that worked; 0: none yet */
        uint32_t preferred;      /* try it first if the options don't set a version; 0: none */
        bool lacks_v4_0;         /* the server has refused that, the only minor version of libnfs */
        bool is_v4_rejected;     /* by RPC, as Linux does for a client without any export; libnfs hides the reason */
        uint64_t slow_until_ms;  /* set when the time for connecting has run out while the server still answered */
        char addr[INET6_ADDRSTRLEN];
} Link;

#define LINK_INIT(s, e)                           \
        (Link)                                    \
        {                                         \
                .server = (s), .export_path = (e) \
        }

void link_deinit(Link *l);
/* Closes the connection; the next call makes a new one. */
void link_drop(Link *l);
/*
 * Sets the version to use if the options don't: that of the kernel's mount. A file system that is mounted below the
 * export is hidden with version 3, but visible with version 4.
 */
void link_prefer(Link *l, uint32_t version);
/* Connects unless connected. */
int link_open(Link *l, STORAGED_ERR);
/* The same, and reads the attributes of the export's root: 0 means that the server answers. */
int link_check(Link *l, STORAGED_ERR);

/*
 * Sends a request. `begin` starts it with `args`; `take` (or NULL) gets the result while it still belongs to libnfs.
 * Returns the server's errors unchanged (-ENOENT, -EACCES, …). Reconnects once if the connection was lost, but not
 * after a timeout: -ETIMEDOUT.
 */
typedef struct LinkArgs {
        const char *path;
        void *request; /* for a `begin` that needs more than the path */
} LinkArgs;

typedef int (*LinkBegin)(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata);
typedef int (*LinkTake)(struct nfs_context *nfs, int status, void *data, void *out);

int link_call(Link *l, LinkBegin begin, const LinkArgs *args, LinkTake take, void *out);

/* Reads the attributes of many names with parallel requests; each gets its own status (0 or -errno). */
typedef struct LinkStat {
        char *path; /* owned by the caller */
        int status;
        struct nfs_stat_64 st;
} LinkStat;

int link_stat_many(Link *l, LinkStat *stats, size_t n);

/* --- nfs-read.c */

/* Reads at most `n` bytes, and leaves no state on the server. `path` begins with a slash. 0 at the end; -errno. */
int link_read(Link *l, const char *path, void *buf, uint32_t n, uint64_t offset);

/* --- nfs-tree.c: an export that is not mounted, as a Tree that has only the operations for reading */

/* `link` is borrowed and must outlive the tree. */
int nfs_tree_new(Link *link, Tree **ret);
