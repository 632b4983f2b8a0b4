/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks the permissions of callers, using only data in memory. A caller is a user ("ann@pve") or an API token
 * ("ann@pve!ci"); NULL is a caller without rights.
 */
#include "access/bindings.h"
#include "access/users.h"
#include "core/core.h"

int access_open(Core *c);

/*
 * Returns the content of user.cfg, or NULL if it could never be read. The result is valid until the caller waits or
 * returns to the event loop.
 */
const UserConfig *access_get_users(Core *c);
/* Fails with -EAGAIN if user.cfg could never be read. */
int access_check_known(Core *c, struct storaged_error *err);
/* 0 if the caller exists, is enabled and has not expired. Else -EACCES, or -EAGAIN if user.cfg is not known yet. */
int access_check_caller(Core *c, const char *caller, struct storaged_error *err);

/*
 * The caller's privileges on `path`, or on `path`/`name` if name is not NULL. None if the caller is disabled or has
 * expired. root@pam always has all.
 */
Privileges access_get_privileges(Core *c, const char *caller, const char *path, const char *name);
/* Whether the caller has at least one privilege of `any` on that path. */
bool access_may(Core *c, const char *caller, Privileges any, const char *path, const char *name);
/* Like access_may(), but fails with -EACCES and a message that names the path and the privileges. */
int access_require(Core *c, const char *caller, Privileges any, const char *path, const char *name,
                   struct storaged_error *err);

/*
 * Returns whether an ACL with the role NoAccess removes all of the caller's privileges on that path.
 * access_has_denials() returns whether that is so on any path.
 */
bool access_is_denied(Core *c, const char *caller, const char *path, const char *name);
bool access_has_denials(Core *c, const char *caller);
/*
 * Returns the NAME in the ACL path /vms/NAME for a guest's id. Returns NULL if the id can't be part of a path; then the
 * ACLs on /vms itself decide.
 */
const char *access_name_guest(const char *id);
/*
 * Returns the name below /vms whose ACLs apply to the guest. Unlike access_name_guest(), it considers that the ACLs on
 * a name may have been granted for a different guest of that name (bindings.h). `uuid` may be NULL.
 */
const char *access_identify_guest(Core *c, const char *caller, const char *id, const char *uuid);
/* Returns the UUID by which permission checks identify the guest, or NULL if they identify it by its VMID. */
const char *access_get_uuid(const Guest *g);

/* Fails with -EACCES unless the caller may put such content on the storage. `vmid` is the content's owner, or 0. */
int access_require_content(Core *c, const char *caller, const char *storage, const char *content, uint32_t vmid,
                           struct storaged_error *err);
/* Fails with -EACCES unless the caller may change the disks in the guest's configuration. */
int access_require_guest(Core *c, const char *caller, const Guest *g, struct storaged_error *err);
/* Whether the caller may see a volume. `content` is "images", "iso" and so on; `vmid` is the volume's owner, or 0. */
bool access_may_see_volume(Core *c, const char *caller, const char *storage, const char *content, uint32_t vmid);
/* Whether the caller may see a task. `owner` is the user or token in the task's UPID. */
bool access_may_see_task(Core *c, const char *caller, const char *node, const char *owner);
/* Whether the caller has one of `any` on /access/groups, or on a group of that user. */
bool access_may_manage_user(Core *c, const char *caller, Privileges any, const char *user);
/* Returns `set` as a new object such as {"Sys.Audit": 1}. Privileges that are not in `ones` get the value 0. */
json_object *access_privileges_to_json(Privileges set, Privileges ones);
/* Returns a new object for the member `cap` of a login's answer, or NULL if memory is short. */
json_object *access_get_capabilities(Core *c, const char *caller);

/* Changes a private copy of user.cfg. May wait, and may change other files. */
typedef int (*users_edit_fn)(Job *j, UserConfig *u, void *data, struct storaged_error *err);
/* Reads user.cfg under its lock, calls `edit`, and writes the result if `edit` has succeeded and changed something. */
int job_edit_users(Job *j, users_edit_fn edit, void *data, struct storaged_error *err);
