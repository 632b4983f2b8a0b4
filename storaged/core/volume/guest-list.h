/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* All guests of the cluster, with their names and volumes. It reads every configuration, so it is not for hot paths. */
#include "core/job/job.h"

/* A guest is {"vmid", "name"?, "node", "type": "qemu" or "lxc"}. Zeroed is empty. */
typedef struct GuestList {
        json_object *by_vmid;    /* {VMID: guest} */
        json_object *by_volume;  /* {VOLID: guest} */
        json_object *by_storage; /* {STORAGE: {VMID: [VOLID]}} */
        json_object *mentioned;  /* {NAME: 1} for each word in a configuration that may be a disk's name */
} GuestList;

/* After an error, *ret has what was read until then. */
int job_read_guests(Job *j, GuestList *ret, struct storaged_error *err);
void guest_list_deinit(GuestList *l);
/* Borrowed, or NULL. */
json_object *guest_list_find(const GuestList *l, uint64_t vmid);
/* Appends the guests of `node` (NULL: of all) that use the storage, unless `rows` has them. 0 or -ENOMEM. */
int guest_list_add_users(const GuestList *l, const char *storage, const char *node, json_object *rows);
