/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where the <vmid>.conf files are in the cluster directory. What they say is in modules/guest/inventory.h. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/paths.h"
#include "base/str.h"
#include "base/vec.h"

#define GUEST_NODE_MAX 256

#define GUESTS_MAX 65536 /* more is -E2BIG */

/* How long to wait for the cluster file system: in the event loop only for a glance (base/fs.h). */
enum guests_patience { GUESTS_READ, GUESTS_GLANCE };

typedef struct GuestFile {
        const char *node;
        uint32_t vmid;
        bool is_container;
        uint64_t version; /* changes with its content; 0: unknown */
} GuestFile;

/* Zeroed is empty. */
typedef struct GuestFiles {
        VEC(GuestFile) files; /* sorted by VMID */
        StrList nodes;        /* owns their names */
} GuestFiles;

/* Those of one node, or (NULL) of all. Deinit *ret also after an error. */
int guest_files_list(const Paths *p, const char *node, GuestFiles *ret);
void guest_files_deinit(GuestFiles *f);
int guest_file_path(const Paths *p, const GuestFile *file, char **ret);

/* While the first two stay the same, versions can be compared. While all do, no file has changed. */
typedef struct GuestStamp {
        uint64_t started, tree;
        uint64_t changes; /* 0: the cluster directory does not count them */
} GuestStamp;

int guest_files_get_stamp(const Paths *p, GuestStamp *ret);
/* The guests of all nodes and their versions, from the file system's own list. -EOPNOTSUPP: it has none that is as new.
 */
int guest_files_list_versions(const Paths *p, const GuestStamp *stamp, GuestFiles *ret);

/* The ids of all nodes/<node>/lxc/<vmid>.conf, sorted; the caller frees *ret, which is NULL if there are none. */
int guests_container_vmids(const Paths *p, enum guests_patience patience, uint32_t **ret, size_t *ret_n);
/* The same, including virtual machines. */
int guests_all_vmids(const Paths *p, uint32_t **ret, size_t *ret_n);
/*
 * The node that has nodes/<node>/{qemu-server,lxc}/<vmid>.conf. `first` (or NULL) is tried first, because a guest may
 * be seen on two nodes while it migrates. -ENOENT: on none; other errors: it can't be read. ret_kind (or NULL): the
 * name of the directory.
 */
int guests_find_node(const Paths *p, enum guests_patience patience, uint32_t vmid, const char *first,
                     char ret_node[static GUEST_NODE_MAX], const char **ret_kind);
