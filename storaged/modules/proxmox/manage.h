/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Makes a storage managed or unmanaged while its guests keep running. On a managed storage, Proxmox VE asks storaged
 * before it uses a volume (core/storage/managed.h).
 */
#include "core/job/job.h"
#include "core/storage/definition.h"
#include "wire/guest.h"

typedef struct ManageCall {
        const char *storage, *user;
        bool is_managed;
        bool is_forced;  /* continue despite offline nodes, thin disks or templates */
        bool is_dry_run; /* only for `manage` */
} ManageCall;

/*
 * Checks the call, makes the job a task, and runs `manage` or `unmanage`. A dry run has no task, and sets *ret to
 * {"changes": [text], "warnings": [text]}.
 */
int job_manage_run(Job *j, const ManageCall *call, json_object **ret, struct storaged_error *err);
/* *ret is {"managed"}, which says whether the storage is managed. */
int job_manage_query(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
/*
 * Takes or drops this node's leases after the storage has become managed or unmanaged (manage-node.c). *ret is
 * {"done": [text], "kept": [text], "failed": [text]}, with a sentence for each volume. It is also set after an error.
 * In a dry run, "done" says what would be done.
 */
int job_manage_reconcile_here(Job *j, const char *storage, bool is_managed, bool is_dry_run, json_object **ret,
                              struct storaged_error *err);
/*
 * Checks this node before the storage becomes managed. In *ret, "failed" lists the volumes of this node's guests that
 * storaged could not activate.
 */
int job_manage_check_here(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
/* Whether Proxmox VE asks storaged to activate this volume, if its storage is managed. */
bool manage_covers(const Guest *g, const DiskRef *n);
/* Returns advice for the administrator about a volume whose stat has failed with the error `code`. */
const char *manage_get_remedy(int code);

/*
 * Sets up LVM on the storage's nodes, so that Proxmox VE's own commands can use the volume group. `s` need only stay
 * valid until the job's first wait.
 */
int job_manage_prepare_hosts(Job *j, const StorageConfig *s, struct storaged_error *err);
/*
 * Makes each online node of the storage take or drop its leases, according to `is_managed`, and logs what the nodes
 * did. Fails if some of that work remains undone.
 */
int job_manage_reconcile(Job *j, const char *storage, bool is_managed, struct storaged_error *err);

/* manage-definition.c: the hooks before and after a storage is defined. */
int manage_on_defining(Job *j, Defining *d, struct storaged_error *err);
void manage_on_defined(Job *j, Defining *d, bool is_written);
