/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Compares this node's definition of a guest, its copy, with the cluster's record. guest-record/rules.h decides. */
#include "core/job/job.h"
#include "modules/guest-record/rules.h"
#include "wire/guest.h"

typedef struct Copy {
        const char *uuid, *name, *xml;
        const Guest *guest; /* its disks with their layers; NULL if they are to be read from libvirt's files */
        bool is_running;
} Copy;

/* Returns an enum copy_verdict, or a negative errno. `record` is NULL if the guest has none. */
int job_copy_judge(Job *j, const Copy *copy, json_object *record, struct storaged_error *err);
/* Returns 1 if another member defines this UUID with unrelated disks, else 0. With a `node`, only that one counts. */
int job_copy_is_unrelated(Job *j, const Copy *copy, const char *node, struct storaged_error *err);
/*
 * Fails with -ESTALE if the copy must not start. A guest that arrives by migration brings its present disks along, so
 * it is only refused if it was recovered elsewhere.
 */
int job_copy_check_start(Job *j, const Copy *copy, bool is_arriving, struct storaged_error *err);
/*
 * Like job_copy_check_start(), and makes this node the guest's owner. Call it once the guest has its leases, which
 * shows that this node's cluster directory is current. Without quorum, the guest starts without that.
 */
int job_copy_take_for_start(Job *j, const Copy *copy, struct storaged_error *err);

/* Remembers that this node's definition has the disks of `record`. */
void copy_remember(const Core *c, const char *uuid, json_object *record);
void copy_forget(const Core *c, const char *uuid);
/* Like job_copy_check_start(), for the stored definition of a domain that is about to replace the record. */
int job_copy_check_domain(Job *j, const char *name, struct storaged_error *err);
