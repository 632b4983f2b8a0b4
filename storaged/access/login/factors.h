/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Handles tfa.cfg, which stores the users' second factors as {"users": {USERID: FACTORS}}. The file is kept as a JSON
 * tree, so that unknown members survive a change.
 *
 * The argument `factors` below is the object of one user, or NULL if the user has none. The functions do no I/O, and
 * are fuzzed.
 */
#include <storaged/error.h>

#include "wire/json.h"

#define FACTORS_TOTP_LOCKED "totp-locked"
#define FACTORS_LOCKED_UNTIL "tfa-locked-until"

/*
 * Parses tfa.cfg; returns -EBADMSG if it is damaged. In a file with the old format of Proxmox VE 6, each user gets a
 * factor that can't be checked.
 */
int factors_parse(const char *text, json_object **ret);
/*
 * Whether the file has the format of Proxmox VE 6. Such a file must not be replaced by what factors_parse() made of it.
 */
bool factors_is_old_format(const char *text);

/* Whether the user has an enabled factor of any type, even an unknown one. */
bool factors_are_required(json_object *factors);
/*
 * Lists the user's second factors that we can check, as {"totp": true, "recovery": [the numbers of the unused keys]}.
 * Returns -ENOKEY if there are none.
 */
int factors_get_challenge(json_object *factors, json_object **ret);

/*
 * These functions check a TOTP code or a recovery key, and record it as used. They return -EKEYREJECTED if it is wrong,
 * and -EALREADY if it was used before.
 *
 * `used` is this node's memory of the last accepted time step of each TOTP key. It prevents the reuse of a code even if
 * tfa.cfg can't be written.
 */
int factors_use_totp(json_object *factors, json_object *used, const char *code, int64_t now);
int factors_use_recovery(json_object *factors, const char *key);

/*
 * Lists the factors without their secrets: [{"type", "id", "created", "enable", "description"}]. Returns NULL if memory
 * is short.
 */
json_object *factors_list(json_object *factors);
/* Finds a factor by its id, or returns NULL. The result is borrowed. The recovery keys can't be found this way. */
json_object *factors_find(json_object *factors, const char *id);
/* Removes a factor. Returns false if there is no such factor. */
bool factors_remove(json_object *factors, const char *id);
int factors_add_totp(json_object *factors, const char *id, const char *uri, const char *description, int64_t now);
/* Creates recovery keys, and returns them as an array in *ret_keys. Only their hashes are stored. */
int factors_add_recovery(json_object *factors, int64_t now, json_object **ret_keys);
