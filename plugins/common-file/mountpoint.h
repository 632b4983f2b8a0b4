/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds, creates and removes mounts of the kernel without accessing their files. Needs -lmount. */
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

#include <storaged/cleanup.h>
#include <storaged/plugin.h>

#define MOUNT_TABLE "/proc/self/mountinfo"

typedef struct MountInfo {
        int id;                      /* from the kernel; different for each mount */
        char *type;                  /* nfs, nfs4, ceph, ext4, … */
        char *source;                /* server:/export */
        char *options;               /* of the mount and its file system, separated by commas */
        char addr[INET6_ADDRSTRLEN]; /* addr= of an NFS mount, or "" */
} MountInfo;

/* How to mount something; to be embedded in a larger struct. */
typedef struct MountPlan MountPlan;
struct MountPlan {
        const char *source; /* borrowed; for libmount and for error messages */
        bool has_helper;    /* libmount runs mount.TYPE */
        int (*mount)(const MountPlan *plan, const char *path, STORAGED_ERR);
};

void mount_info_deinit(MountInfo *m);
/* 1 and *ret filled: something is mounted exactly at `path`; 0: no. Only reads the mount table. */
int mount_find(const char *table, const char *path, MountInfo *ret, STORAGED_ERR);
/* Whether a line of the file holds the word, between blanks, slashes, dots or the line's ends. */
bool mount_file_has_word(const char *path, const char *word);
/* /lib/modules/<this kernel's release> */
void mount_modules_dir(char *ret, size_t size);

/* For use in a MountPlan: mounts with libmount. Only mount options limit how long this may take. */
int mount_with_libmount(const char *path, const MountPlan *plan, const char *type, const char *options, STORAGED_ERR);
/*
 * Mounts. Creates `path` if `may_create`, and removes it again if the mount fails. -EEXIST: something is already
 * mounted there.
 */
int mount_make(const char *path, const MountPlan *plan, bool may_create, STORAGED_ERR);
/* Unmounts, neither lazily nor by force. -EBUSY: it is in use. */
int mount_end(const char *path, STORAGED_ERR);
/* Detaches the mount at once (a lazy unmount), even if its server is dead. Open files stay open. */
int mount_detach(const char *path, STORAGED_ERR);

/* Whether the list, separated by commas, has the first `n` bytes of `option` as one of its items. */
bool mount_has_option(const char *list, const char *option, size_t n);
bool mount_is_read_only(const MountInfo *m);
