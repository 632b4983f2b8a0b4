/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * tfa.cfg, the second factors: {"users": {USERID: FACTORS}}. It stays a JSON tree, so that unknown members survive a
 * change. `factors` below is the object of one user, or NULL if there is none. Pure; fuzzed.
 */
#include <storaged/error.h>

#include "wire/json.h"

#define FACTORS_TOTP_LOCKED "totp-locked"
#define FACTORS_LOCKED_UNTIL "tfa-locked-until"

/* -EBADMSG: it is damaged. Users in a file with the lines of Proxmox VE 6 get a factor that can't be checked. */
int factors_parse(const char *text, json_object **ret);
/* Such a file must not be replaced by what factors_parse() made of it. */
bool factors_is_old_format(const char *text);

/* Whether the user has an enabled factor of any type, even an unknown one. */
bool factors_are_required(json_object *factors);
/* The factors that we can check: {"totp": true, "recovery": [unused keys' numbers]}. -ENOKEY: there are none. */
int factors_get_challenge(json_object *factors, json_object **ret);

/*
 * These mark the code as used. -EKEYREJECTED: it is wrong; -EALREADY: it was used before. `used` has the last period
 * of each TOTP key as this node knows it, in case tfa.cfg can't be written.
 */
int factors_use_totp(json_object *factors, json_object *used, const char *code, int64_t now);
int factors_use_recovery(json_object *factors, const char *key);

/* [{"type", "id", "created", "enable", "description"}], without secrets. NULL if out of memory. */
json_object *factors_list(json_object *factors);
/* Borrowed; NULL if there is no such entry. The recovery keys are not an entry. */
json_object *factors_find(json_object *factors, const char *id);
/* False if there is no such factor. */
bool factors_remove(json_object *factors, const char *id);
int factors_add_totp(json_object *factors, const char *id, const char *uri, const char *description, int64_t now);
/* *ret_keys: an array of the keys, of which only hashes are stored. */
int factors_add_recovery(json_object *factors, int64_t now, json_object **ret_keys);
