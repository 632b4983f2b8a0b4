/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The syntax of ids and ACL paths. */
#include "access/users.h"

/* Whether the id is NAME@REALM, as Proxmox VE accepts it. */
bool user_id_is_valid(const char *id);
/*
 * Returns whether a new user may have this id. It must be valid, and must not look like a group or like several names
 * in a list of user.cfg.
 */
bool user_id_is_safe(const char *id);
/* Returns the realm within a valid user id. */
const char *user_id_get_realm(const char *id);
/* Whether the text is a valid name for a realm or a token. */
bool realm_id_is_valid(const char *id);
/* Whether the text is a valid name for a group or a role. */
bool group_id_is_valid(const char *id);
bool pool_id_is_valid(const char *id);
/* Whether a guest's VMID or name can be a part of an ACL path, and a member of a pool. */
bool guest_id_is_valid(const char *id);

/* Returns the token's name within `id`, such as "ci" for "ann@pve!ci". Returns NULL if `id` is not a token id. */
const char *token_id_get_name(const char *id);
/* Copies the user of a token id. False if the id is invalid. */
bool token_id_get_user(const char *id, char ret[USER_ID_MAX]);
/* Whether `id` is `caller` or one of its tokens. */
bool id_belongs_to(const char *id, const char *caller);

/*
 * Normalizes an ACL path: one slash at its start, single slashes within, and none at its end. Returns false if the path
 * is invalid.
 */
bool acl_path_normalize(const char *path, char ret[ACL_PATH_MAX]);
/* Whether a normalized path can name an object, so that an ACL on it has an effect. */
bool acl_path_is_known(const char *path);
